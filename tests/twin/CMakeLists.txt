# The naive twin links nothing but log/: whatever it says about a log it did not get from the engine.  The player that
# compares the two and the generator of logs stand beside it.
# Of the network it has only the list of events.
set(twin ${PROJECT_SOURCE_DIR}/roles/events.c facts.c said.c twin.c system.c committee.c node.c chunk.c
         place.c replica.c chain.c rent.c receipt.c work.c ceremony.c dispute.c game.c
         notice.c gas.c spread.c leaving.c seniority.c lease.c pot.c crew.c migrate.c
         duty.c delegation.c governed.c proposal.c money.c tariff.c subsidy.c market.c book.c score.c matrix.c attestation.c
         blocklist.c deposit.c payer.c lock.c renewal.c reference.c)
add_library(twin STATIC ${twin})
target_compile_options(twin PRIVATE -O1)
target_link_libraries(twin PUBLIC dsdn_log)
target_sources(test_twin PRIVATE compare.c player.c invariants.c invariants_v3.c invariants_v4.c invariants_v5.c invariants_v6.c invariants_v7.c shrink.c wild.c wild_events.c
                                 wild_pieces.c wild_scripts.c wild_system.c wild_nodes.c wild_storage.c
                                 wild_chain.c wild_rent.c wild_work.c wild_game.c wild_genesis.c
                                 wild_v3.c wild_events_v3.c wild_scripts_v3.c
                                 wild_v4.c wild_events_v4.c wild_governance.c
                                 wild_v5.c wild_market.c wild_book.c wild_proof.c wild_v6.c wild_events_v6.c wild_v7.c wild_v8.c)
target_link_libraries(test_twin PRIVATE twin)
target_sources(test_twin_seats PRIVATE compare.c player.c invariants.c invariants_v3.c invariants_v4.c invariants_v5.c invariants_v6.c invariants_v7.c shrink.c seats.c seats_ceremony.c seats_dispute.c)
target_link_libraries(test_twin_seats PRIVATE twin)

# These are not among the test-tools, so the default tier does not build them.
add_executable(twin-replay replay.c compare.c)
target_link_libraries(twin-replay PRIVATE twin dsdn_views)
add_executable(twin-replay-planted replay.c compare.c planted.c)
target_link_libraries(twin-replay-planted PRIVATE twin dsdn_views)
target_link_options(twin-replay-planted PRIVATE LINKER:--wrap=dsdn_issuance,--wrap=dsdn_reduce_transfer)
