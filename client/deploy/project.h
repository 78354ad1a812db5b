/* project.h: finds out what a project is, and builds its artifact: the files of the deployment, except for its record. */
#ifndef DSDN_CLIENT_DEPLOY_PROJECT_H
#define DSDN_CLIENT_DEPLOY_PROJECT_H

#include "client/deploy/intent.h"
#include "client/deploy/sources.h"

#define DEPLOY_PROGRAM ".dsdn/program.wasm"
#define DEPLOY_INPUT   ".dsdn/input" /* a file, or with a slash a folder */

enum project_language { PROJECT_NO_PROGRAM, PROJECT_GO, PROJECT_RUST, PROJECT_C, PROJECT_WASM };

struct artifact_file {
    char *key;
    const struct source *source; /* NULL: it is the program */
};

struct project {
    const struct dsdn *client;
    const char *dir;
    struct sources sources;
    struct intent intent; /* its type is set */
    enum project_language language;
    bool has_build_script;

    /* After project_build. */
    struct artifact_file *files; /* sorted by key */
    size_t file_cnt, hidden_cnt; /* the second: left out */
    const char *first_hidden;
    const char *module_file; /* the name of the program among the sources; NULL: it was compiled */
    uint8_t *program; /* linked, if it is a WASI program */
    size_t program_len;
    uint8_t program_hash[32];
};

/* project_open reads the folder and the intent, and runs nothing.  The project is closed after a failure too. */
int project_open(struct project *p, const struct dsdn *client, const char *dir, struct dsdn_error *error);
int project_build(struct project *p, struct dsdn_error *error);
void project_close(struct project *p);

/* compile.c: sets program and program_len. */
int project_compile(struct project *p, struct dsdn_error *error);
/* project_top_files counts the files of the top folder that end in `suffix`, and lists them unless `found` is NULL. */
size_t project_top_files(const struct project *p, const char *suffix, const struct source **found);

#endif
