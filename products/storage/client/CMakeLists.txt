add_compile_options(${DSDN_UPPER_LAYER})

file(GLOB sources CONFIGURE_DEPENDS buckets/*.c files/*.c)
target_sources(dsdn_client PRIVATE ${sources})

# Folders in buckets, for `dsdn`.
file(GLOB folder_sources CONFIGURE_DEPENDS folders/*.c)
add_library(dsdn_folders STATIC ${folder_sources})
target_link_libraries(dsdn_folders PUBLIC dsdn_build dsdn_sinks dsdn_outgoing PRIVATE OpenSSL::Crypto)

# Import from Arweave and export to it.
file(GLOB arweave_sources CONFIGURE_DEPENDS arweave/*.c)
add_library(dsdn_arweave STATIC ${arweave_sources})
target_link_libraries(dsdn_arweave PUBLIC dsdn_client dsdn_folders PRIVATE PkgConfig::JANSSON PkgConfig::SODIUM)

# Backups.
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
file(GLOB backup_sources CONFIGURE_DEPENDS backup/*.c)
add_library(dsdn_backup STATIC ${backup_sources})
target_link_libraries(dsdn_backup PUBLIC dsdn_client dsdn_folders PRIVATE PkgConfig::YAML PkgConfig::SQLITE OpenSSL::Crypto)
