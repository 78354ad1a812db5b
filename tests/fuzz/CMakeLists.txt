# One libFuzzer program for every decoder of outside bytes, fuzz-NAME from NAME.c; scripts/fuzz runs them on tests/corpus/NAME.
# fuzz-seeds writes the first corpora.
add_compile_options(-fsanitize=fuzzer-no-link)
# The fuzzers see which edges an input takes in the libraries.  Tracing comparisons as well costs a call for each of them, which every
# test of the same build would pay, so only the build for long runs has it.
set(feedback -fsanitize-coverage=inline-8bit-counters,pc-table)
if(DSDN_FUZZ_COMPARISONS)
  set(feedback -fsanitize=fuzzer-no-link)
endif()
foreach(library dsdn_log dsdn_statemachine dsdn_roles dsdn_net dsdn_adapters dsdn_sinks dsdn_exec ed25519_checked)
  target_compile_options(${library} PRIVATE ${feedback})
endforeach()
add_custom_target(fuzzers)
file(GLOB targets CONFIGURE_DEPENDS *.c)
foreach(source ${targets})
  get_filename_component(name ${source} NAME_WE)
  add_executable(fuzz-${name} ${source})
  target_link_libraries(fuzz-${name} PRIVATE dsdn_roles dsdn_statemachine $<TARGET_NAME_IF_EXISTS:dsdn_sinks> $<TARGET_NAME_IF_EXISTS:dsdn_exec> $<TARGET_NAME_IF_EXISTS:dsdn_adapters>
                                             dsdn_log PkgConfig::ZSTD)
  if(NOT name STREQUAL "seeds")
    target_link_options(fuzz-${name} PRIVATE -fsanitize=fuzzer)
    add_dependencies(fuzzers fuzz-${name})
  endif()
endforeach()
target_sources(fuzz-control_request PRIVATE ../../services/host/control/request.c)
target_sources(fuzz-signature PRIVATE $<TARGET_OBJECTS:ed25519_checked>)
target_link_libraries(fuzz-config PRIVATE dsdn_service_host)
set_property(SOURCE ../../services/host/p2p/config.c TARGET_DIRECTORY dsdn_service_host APPEND PROPERTY COMPILE_OPTIONS ${feedback})
target_link_libraries(fuzz-link PRIVATE dsdn_net OpenSSL::SSL)
