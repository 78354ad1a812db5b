/* private_files.h: the list of what no deployment or run takes from a user's machine
 * (docs/reference/deploy.md, "What is left out").  It has these patterns, and those of each .dsdnignore. */
#ifndef DSDN_STORAGE_PATTERNS_PRIVATE_FILES_H
#define DSDN_STORAGE_PATTERNS_PRIVATE_FILES_H

#include "products/storage/patterns/exclusions.h"

#define PRIVATE_HISTORY  ".git", ".hg", ".svn"
#define PRIVATE_DOTENV   ".env", ".env[!a-z]*", ".envrc"
#define PRIVATE_LOGINS   ".ssh", ".gnupg", ".aws"
#define PRIVATE_KEYS     PRIVATE_LOGINS, ".dsdn", ".dsdn-dev"
#define PRIVATE_REGISTRY ".netrc", ".npmrc", ".pypirc"
#define PRIVATE_PATTERNS PRIVATE_HISTORY, PRIVATE_DOTENV, PRIVATE_KEYS, PRIVATE_REGISTRY

/* These settings of installers only sometimes have passwords.  No image needs them. */
#define PRIVATE_IN_IMAGES ".yarnrc", ".yarnrc.yml", "pip.conf", "pip.ini", "uv.toml"

/* Opens the list for the names below a folder, which outlives it. */
int private_files_open(const char *folder, struct exclusions **list, struct dsdn_error *error);

/* Whether the folder `name` of a project holds what a tool has installed or compiled for this machine. */
bool private_files_is_installed(const char *project, const char *name);

#endif
