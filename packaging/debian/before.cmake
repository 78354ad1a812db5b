# cpack runs this on the files that it is about to pack.  Directories that it made would otherwise have the builder's umask.
execute_process(COMMAND chmod -R u=rwX,go=rX,a-s "${CPACK_TEMPORARY_DIRECTORY}" COMMAND_ERROR_IS_FATAL ANY)
