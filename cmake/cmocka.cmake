# Provides PkgConfig::CMOCKA, in version 1 or 2.
pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
if(CMOCKA_VERSION VERSION_GREATER_EQUAL 2)
  target_include_directories(PkgConfig::CMOCKA BEFORE INTERFACE ${PROJECT_SOURCE_DIR}/tests/support/cmocka2)
endif()
