# dsdn-replay loads the libraries for the network and for SQLite when it first calls one (stub.h).  With their dependencies they are
# two thirds of its libraries, and loading them takes longer than the audit of a small log.
#
# dpkg-shlibdeps and the portable archive find a program's libraries in its ELF header.  So `dsdn`, which is packed with it, must
# link each of these; test_short_start.sh checks that.  On other processors, and under a sanitizer, they are linked as usual.
if(NOT CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64" OR DSDN_SANITIZE OR NOT CMAKE_NM OR NOT CMAKE_OBJDUMP)
  return()
endif()

set(lazy_libraries)
foreach(name curl microhttpd gnutls ngtcp2 ngtcp2_crypto_gnutls cares sqlite3)
  find_library(LAZY_${name} lib${name}.so
               HINTS ${CURL_LIBRARY_DIRS} ${MICROHTTPD_LIBRARY_DIRS} ${GNUTLS_LIBRARY_DIRS} ${NGTCP2_LIBRARY_DIRS} ${CARES_LIBRARY_DIRS}
                     ${SQLITE_LIBRARY_DIRS})
  mark_as_advanced(LAZY_${name})
  list(APPEND lazy_libraries ${LAZY_${name}})
endforeach()
list(APPEND lazy_libraries ${OPENSSL_SSL_LIBRARY})
list(FILTER lazy_libraries INCLUDE REGEX "\\.so$")

add_custom_command(OUTPUT lazy_stubs.c
                   COMMAND ${CMAKE_COMMAND} "-DLIBRARIES=${lazy_libraries}" -DNM=${CMAKE_NM} -DOBJDUMP=${CMAKE_OBJDUMP} -DTO=lazy_stubs.c
                           -P ${CMAKE_CURRENT_LIST_DIR}/write_stubs.cmake
                   DEPENDS ${lazy_libraries} ${CMAKE_CURRENT_LIST_DIR}/write_stubs.cmake VERBATIM)
target_sources(dsdn-replay PRIVATE ${CMAKE_CURRENT_LIST_DIR}/load.c ${CMAKE_CURRENT_BINARY_DIR}/lazy_stubs.c)
target_link_libraries(dsdn-replay PRIVATE ${CMAKE_DL_LIBS})
target_link_options(dsdn-replay PRIVATE LINKER:--as-needed)
