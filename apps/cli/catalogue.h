/* catalogue.h: the option --catalogue. */
#ifndef DSDN_APPS_CLI_CATALOGUE_H
#define DSDN_APPS_CLI_CATALOGUE_H

#include "apps/cli/cli.h"
#include "views/modules/catalogue_load.h"

/* It has no variable: a .env file in somebody else's project must not make a program run its code. */
bool cli_read_catalogue(void *options, const char *path);
#define CLI_CATALOGUE(commands) \
    { \
        "catalogue", 0, CLI_READS, "FILE", 0, 0, 0, (commands), NULL, "FILE", \
            "the rules of your own ledger: FILE.wasm, or FILE.so with native code\n" \
            "WebAssembly rules are recorded in the log, so a program that reads the log needs no module " \
            "for them. The code of a native module is run on this machine; see " \
            "docs/reference/catalogues.md.", cli_read_catalogue \
    }

/* Loads the modules that the option named.  USAGE: there are more than `most`. */
int cli_load_catalogues(uint32_t most, struct dsdn_error *error);

#endif
