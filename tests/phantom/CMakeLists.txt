# Every test_*.c is one program.  The scripts test_*.sh run with those of tests/e2e.
add_library(phantom_sim STATIC sim/disk.c sim/sim.c)
target_link_libraries(phantom_sim PUBLIC phantom_seat)
file(GLOB unit_tests CONFIGURE_DEPENDS test_*.c)
foreach(source ${unit_tests})
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE phantom_sim phantom_libraries PkgConfig::CMOCKA PkgConfig::JANSSON)
  target_compile_definitions(${name} PRIVATE DSDN_SOURCE_DIR="${PROJECT_SOURCE_DIR}")
  target_compile_options(${name} PRIVATE -O0)
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES TIMEOUT 900)
endforeach()
target_link_options(test_phantom_peers PRIVATE LINKER:--wrap=clock_ticks)
target_link_options(test_phantom_routes PRIVATE
                    LINKER:--wrap=clock_ticks,--wrap=dsdn_answer_text,--wrap=dsdn_answer_error,--wrap=dsdn_request_after
                    LINKER:--wrap=dsdn_request_address,--wrap=phantom_peers_count,--wrap=phantom_clock_ns)
file(GLOB wallet_sources CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/phantom/apps/wallet/*.c)
target_sources(test_phantom_commands PRIVATE ${wallet_sources})
target_link_libraries(test_phantom_commands PRIVATE phantom_keyring)
target_link_options(test_phantom_commands PRIVATE
                    LINKER:--wrap=main,--wrap=phantom_client_call,--wrap=dsdn_http_start,--wrap=clock_sleep,--wrap=clock_ticks)

# Golden fixtures.  The target phantom-fixtures records them again, with the catalogue's reference page.
set(fixtures ${CMAKE_CURRENT_SOURCE_DIR}/fixtures)
add_test(NAME fixture_phantom COMMAND dsdn-replay fixture check ${fixtures})
add_executable(phantom-record-story record_story.c)
target_link_libraries(phantom-record-story PRIVATE phantom_rules dsdn_roles)
target_compile_options(phantom-record-story PRIVATE -O0)
add_custom_target(phantom-fixtures
                  COMMAND phantom-record-story >${fixtures}/mine-bond-and-pay/story.txt
                  COMMAND dsdn-replay fixture bless ${fixtures}
                  COMMAND dsdn-reference phantom-catalogue >${PROJECT_SOURCE_DIR}/docs/reference/phantom-catalogue.md)
