# Phantom: a UTXO ledger that a DAG orders (docs/explanation/phantom.md).  Only this folder uses libsecp256k1 and RandomX.
add_library(phantom_libraries INTERFACE)

# part(FOLDER LIBRARY...) makes the library phantom_FOLDER.
function(part name)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${name}/*.c)
  if(sources)
    add_library(phantom_${name} STATIC ${sources})
    target_link_libraries(phantom_${name} PUBLIC dsdn_build ${ARGN})
  else()
    add_library(phantom_${name} INTERFACE)
    target_link_libraries(phantom_${name} INTERFACE dsdn_build ${ARGN})
  endif()
  target_link_libraries(phantom_libraries INTERFACE phantom_${name})
endfunction()

part(crypto dsdn_log PkgConfig::SECP256K1 PkgConfig::SODIUM ${RANDOMX_LIBRARY})
part(dag)
part(rules phantom_crypto dsdn_statemachine)
part(seat phantom_dag phantom_rules)
part(duties phantom_seat)
part(wallet phantom_rules PkgConfig::JANSSON)
part(signer phantom_seat phantom_wallet dsdn_net)

# The programs that read any log know Phantom's catalogue.
add_library(phantom_views STATIC views/register.c)
target_link_libraries(phantom_views PUBLIC phantom_rules dsdn_views)
dsdn_embed(phantom_views views/page.js phantom_page_js)
foreach(program dsdn-replay dsdn-mirror dsdn-reference)
  if(NOT TARGET ${program})
    continue()
  endif()
  target_link_libraries(${program} PRIVATE phantom_views)
  target_compile_definitions(${program} PRIVATE DSDN_PHANTOM)
endforeach()

part(node phantom_seat dsdn_service_host PkgConfig::LMDB)
target_link_libraries(phantom_node PUBLIC phantom_duties phantom_signer)
target_link_libraries(dsdn-replay PRIVATE phantom_node) # for the source dag:DIR

add_executable(dsdn-dag-node apps/node/main.c)
target_link_libraries(dsdn-dag-node PRIVATE phantom_node dsdn_cli)
add_executable(dsdn-miner apps/miner/main.c)
target_link_libraries(dsdn-miner PRIVATE phantom_node dsdn_cli)

file(GLOB wallet_sources CONFIGURE_DEPENDS apps/wallet/*.c)
add_library(phantom_keyring STATIC apps/keyring/keys.c apps/keyring/drafts.c)
target_link_libraries(phantom_keyring PUBLIC phantom_wallet dsdn_cli PRIVATE dsdn_sinks)
add_executable(dsdn-wallet ${wallet_sources})
target_link_libraries(dsdn-wallet PRIVATE phantom_keyring phantom_node)
add_executable(dsdn-signer apps/signer/main.c apps/signer/serve.c)
target_link_libraries(dsdn-signer PRIVATE phantom_keyring phantom_node) # of the node, only home.c

# The programs also have the names phantom-node, phantom-miner and phantom-signer.
foreach(program dsdn-dag-node dsdn-miner dsdn-signer)
  string(REGEX REPLACE ".*-" "phantom-" link ${program})
  add_custom_command(TARGET ${program} POST_BUILD
                     COMMAND ${CMAKE_COMMAND} -E create_symlink ${program} $<TARGET_FILE_DIR:${program}>/${link})
endforeach()
