# The example as a project of its own, against an installed engine (docs/guide/embed.md).
cmake_minimum_required(VERSION 4.4)
project(embed LANGUAGES C)
find_package(dsdn REQUIRED)
add_executable(embed embed.c)
target_link_libraries(embed PRIVATE dsdn::roles)

if(TARGET dsdn::client) # docs/reference/client-library.md
  add_executable(store store.c)
  target_link_libraries(store PRIVATE dsdn::client)
endif()
