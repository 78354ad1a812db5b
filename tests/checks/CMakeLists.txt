# Checks of the tree itself.
dsdn_test(check_layers COMMAND ${CMAKE_COMMAND} -DSOURCE_DIR=${PROJECT_SOURCE_DIR} -P ${CMAKE_CURRENT_SOURCE_DIR}/check_layers.cmake)
dsdn_test(check_mutants COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_mutants.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_docs COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_docs.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_advice TARGETS programs COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_advice.py ${PROJECT_SOURCE_DIR} $<TARGET_FILE_DIR:dsdn>)
dsdn_test(check_scans COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_scans.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_descriptors COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_descriptors.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_rules COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_rules.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_version COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_version.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_site COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_site.py)
dsdn_test(check_alerts COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_alerts.py)
dsdn_test(check_secret_shares COMMAND env PYTHONPATH=${PROJECT_SOURCE_DIR}/examples/federated-averaging
                                      python3 -B ${PROJECT_SOURCE_DIR}/tests/examples/test_shares.py)
dsdn_test(check_python_plan COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_python_plan.sh)
dsdn_test(check_python_locks COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_python_locks.sh)
dsdn_test(check_examples COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_examples.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_suite COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/check_suite.py)
dsdn_test(check_packages COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_packages.sh)
# These need room, run programs from the scratch space, stop daemons, or would use a sandbox.
set(contained test_guest_service test_output test_replay_commands test_vm)
dsdn_test(check_container TARGETS programs test-tools ${contained}
          COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_container.sh ${PROJECT_BINARY_DIR} ${contained}
                  test_catalogue.sh test_dht_commands.sh test_first_steps.sh test_journey_lock.sh test_verify_data.sh)
dsdn_test(check_audit_options TARGETS dsdn-replay
          COMMAND python3 -B ${PROJECT_SOURCE_DIR}/tests/matrix/check_options.py $<TARGET_FILE_DIR:dsdn-replay>)
dsdn_test(check_story_coverage TARGETS dsdn-replay
          COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_story_coverage.sh $<TARGET_FILE:dsdn-replay> ${PROJECT_SOURCE_DIR}/replay-fixtures
                  ${CMAKE_CURRENT_SOURCE_DIR}/unreachable.txt)
dsdn_test(check_tiers COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_tiers.sh ${PROJECT_SOURCE_DIR})
dsdn_test(check_scripts_fail TARGETS programs test-tools COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_scripts_fail.sh $<TARGET_FILE_DIR:dsdn>)
if(NOT DSDN_SANITIZE AND NOT DSDN_COVERAGE)
  # The reducers, and the threshold signatures and the VRF, which they may check.
  set(objects "$<TARGET_OBJECTS:dsdn_roles>$<SEMICOLON>$<FILTER:$<TARGET_OBJECTS:dsdn_log>,INCLUDE,/schnorr/>")
  set(others "dsdn_roles.dir/(./)?(generator|invariants|authority|fixture|duties/dealer|duties/tier|neutral/bench_file|neutral/digest|.*/stories)")
  set(purity env NM=${CMAKE_NM} bash ${CMAKE_CURRENT_SOURCE_DIR}/check_purity.sh)
  dsdn_test(check_purity TARGETS dsdn_roles COMMAND ${purity} "$<FILTER:${objects},EXCLUDE,${others}>")
  if(TARGET phantom_libraries)
    # Phantom's rules also verify its own signatures, proofs and work.  The commit rule owns its graph, so it may allocate.
    set(also_rules "phantom_[a-z0-9_]+" "__u?(div|mod)ti3" "dsdn_(frame_bad|genesis_encode|log_event_table|outcome_doc|proof_check_of)"
                   "dsdn_(sign|verify|verify_many|vrf_prove)")
    set(also_dag "phantom_[a-z0-9_]+" "(m|c|re)alloc" free qsort)
    foreach(part rules dag)
      list(JOIN also_${part} "|" also)
      dsdn_test(check_purity_phantom_${part} TARGETS programs COMMAND ${purity} --also ${also} $<TARGET_OBJECTS:phantom_${part}>)
    endforeach()
  endif()
  dsdn_test(check_unique_symbols TARGETS programs COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_unique_symbols.sh ${PROJECT_BINARY_DIR})
  dsdn_test(check_audit_calls TARGETS programs COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_audit_calls.sh $<TARGET_OBJECTS:dsdn_audit>)
  dsdn_test(check_library_symbols TARGETS programs COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_library_symbols.sh ${PROJECT_BINARY_DIR})
  dsdn_test(check_client_symbols TARGETS programs COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_client_symbols.sh ${PROJECT_SOURCE_DIR}
                                             $<TARGET_FILE:dsdn_client_shared> $<TARGET_FILE:dsdn_client>)
  dsdn_test(check_sdk_symbols TARGETS dsdn_sdk COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/check_sdk_symbols.sh ${PROJECT_SOURCE_DIR} $<TARGET_FILE:dsdn_sdk>)
  # A program and the header as version 1 of the SDK first had it; tests/e2e/test_sdk_library.sh runs it.
  add_executable(released_sdk ../released/sdk-1/program.c)
  target_link_libraries(released_sdk PRIVATE dsdn_sdk Threads::Threads)
  add_dependencies(test-tools released_sdk)
endif()

# The manual's generated pages are current, and its example of embedding works.
dsdn_test(check_reference TARGETS dsdn-reference COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:dsdn-reference> -DSOURCE_DIR=${PROJECT_SOURCE_DIR}
                                      -P ${CMAKE_CURRENT_SOURCE_DIR}/check_reference.cmake)
add_executable(example_embed ${PROJECT_SOURCE_DIR}/docs/examples/embed.c)
target_link_libraries(example_embed PRIVATE dsdn_roles dsdn_statemachine dsdn_log)
dsdn_test(example_embed TARGETS example_embed COMMAND bash ${CMAKE_CURRENT_SOURCE_DIR}/prints_root.sh $<TARGET_FILE:example_embed>)
