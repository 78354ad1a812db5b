# ctest includes this before it runs tests.
execute_process(COMMAND bash -c ". ./scratch.sh && printf %s \"$DSDN_SCRATCH\"" WORKING_DIRECTORY ${CMAKE_CURRENT_LIST_DIR}
                OUTPUT_VARIABLE scratch COMMAND_ERROR_IS_FATAL ANY)
set(ENV{DSDN_SCRATCH} "${scratch}")
