# cmake -D PROGRAM=FILE -D RUN_PATH=PATH -P run-path.cmake overwrites a program's run path with one that is no longer.
file(RPATH_SET FILE "${PROGRAM}" NEW_RPATH "${RUN_PATH}")
