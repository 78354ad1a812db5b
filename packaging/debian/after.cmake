# cpack runs this on the finished packages.
foreach(package ${CPACK_PACKAGE_FILES})
  execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/normalize ${package} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
