# Whole networks in one thread (docs/contributing/testing.md).  Sockets, clocks, disks and signatures are the simulator's own.
file(GLOB simulate_sources CONFIGURE_DEPENDS *.c)
add_executable(dsdn-simulate ${simulate_sources} ${PROJECT_SOURCE_DIR}/services/host/fallback.c)
target_link_libraries(dsdn-simulate PRIVATE dsdn_build dsdn_cli dsdn_adapters dsdn_sinks dsdn_roles dsdn_statemachine dsdn_log)
target_link_options(dsdn-simulate PRIVATE LINKER:--wrap=opendir,--wrap=readdir,--wrap=closedir,--wrap=mmap,--wrap=madvise)
file(GLOB simulate_cases CONFIGURE_DEPENDS cases/*.txt) # networks that failed once
add_test(NAME simulate COMMAND dsdn-simulate --seeds 1000)
add_test(NAME simulate_cases COMMAND dsdn-simulate ${simulate_cases})
set_tests_properties(simulate PROPERTIES TIMEOUT 900 COST 50)
