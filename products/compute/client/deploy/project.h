/* project.h: finds out what a project is, and builds its artifact: the files of the deployment, except for its record. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_PROJECT_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_PROJECT_H

#include "products/compute/client/deploy/html.h"
#include "products/compute/client/deploy/recipe.h"
#include "products/compute/client/deploy/settings.h"

#define DEPLOY_PROGRAM ".dsdn/program.wasm"
#define DEPLOY_SOURCES ".dsdn/project" /* of a program that runs once in an image */
#define DEPLOY_INPUT   ".dsdn/input" /* a file, or with a slash a folder */

enum { PROJECT_FILE_MAX = 1 << 30 }; /* of the files that a run reads back */

enum project_language { PROJECT_NO_PROGRAM, PROJECT_GO, PROJECT_RUST, PROJECT_C, PROJECT_WASM };

struct artifact_file {
    char *key;
    const struct source *source; /* NULL: it is the program.  Without `real`: it is empty, and marks a folder */
};

/* From package.json. */
struct package {
    char name[256];
    bool has_build_script;
};

struct project {
    const struct dsdn *client;
    const char *dir;
    struct sources sources;
    struct intent intent; /* its type is set */
    bool is_type_stated;  /* by dsdn.yaml */
    enum project_language language;
    bool has_build_script;
    struct settings settings;
    struct recipe recipe;
    struct procfile procfile;
    const char *dockerfile; /* its name, if a service is to be built from it */
    bool needs_dockerfile;  /* there is no other way, or the user wants none */
    bool skips_npm_hooks;   /* as it did when it was deployed */
    bool is_image;
    enum intent_type other_type; /* what a service could be instead, and stays if it is deployed as that; 0: nothing */
    bool is_ambiguous; /* it has no type, and either pages and a server, or a script that might be one */

    /* The caller may set these. */
    enum { PROJECT_IS_DEPLOYED, PROJECT_RUNS_ON_NODES, PROJECT_RUNS_HERE } use; /* the last: nothing of it is sent */
    bool force;             /* see project_object */
    bool may_become_server; /* it is deployed as a server if the build script makes no pages */
    void (*routine)(void *self, bool begins); /* as in struct deploy_options */
    void *self;

    /* After project_build. */
    char pages[FOLDER_KEY_CAP];  /* their folder, with a final slash; "": the top one */
    bool is_built;               /* the build script has succeeded */
    bool lacks_pages;            /* it has failed, because the build script made none */
    char title[HTML_VALUE_CAP];  /* of index.html */
    struct artifact_file *files; /* sorted by key */
    struct word_list empty_folders; /* of a program in an image; see recipe_find_empty_folders */
    size_t file_cnt, hidden_cnt; /* the second: left out */
    const char *first_hidden;
    const char *module_file; /* the name of the program among the sources; NULL: it was compiled */
    uint8_t *program; /* linked, if it is a WASI program */
    size_t program_len;
    uint8_t program_hash[32];
};

/* project_open reads the folder and the intent, and runs nothing.  The project is closed after a failure too. */
int project_open(struct project *p, const struct dsdn *client, const char *dir, struct dsdn_error *error);
/* project_open_as takes it to be of this type, unless dsdn.yaml states one. */
int project_open_as(struct project *p, const struct dsdn *client, const char *dir, enum intent_type type, struct dsdn_error *error);
int project_build(struct project *p, struct dsdn_error *error);
void project_close(struct project *p);

/* project_visibility reads only dsdn.yaml.  *stated is 0 if that says nothing. */
int project_visibility(const char *dir, enum intent_visibility *stated, struct dsdn_error *error);
/* Is this source the file `input` of a program that runs once, or in its folder `input`? */
bool project_is_input(const char *name);

/* project_read_package leaves *package as it is if `dir` has no package.json. */
int project_read_package(const char *dir, struct package *package, struct dsdn_error *error);
/* The same as JSON.  Unless the root is NULL, the caller unloads it. */
struct dsdn_json_document;
int project_load_package(const char *dir, struct dsdn_json_document *document, struct dsdn_error *error);
/* project_object refuses a public deployment because of a file, unless it is forced.  Otherwise it warns. */
int project_object(const struct project *p, const char *name, const char *reason, struct dsdn_error *error);

void project_mark_routine(const struct project *p, bool begins);
/* project_run_tool is tool_run in the project's folder, as a routine step. */
struct tool;
int project_run_tool(const struct project *p, const struct tool *tool, struct dsdn_error *error);

/* NULL: the artifact has no such key. */
const struct artifact_file *project_file(const struct project *p, const char *key);
bool project_is_page(const char *key);
/* The text is for free().  NULL: `file` is NULL, too large or unreadable. */
char *project_read_page(struct project *p, const struct artifact_file *file);

/* pages.c: runs the build script, if there is one, and sets `pages`.  *found is false for a web_app without pages. */
int project_find_pages(struct project *p, bool *found, struct dsdn_error *error);
/* project_run_build runs that script for a server, unless project_find_pages has, and lists the sources again.  *has_run: the script itself succeeded. */
int project_run_build(struct project *p, bool *has_run, struct dsdn_error *error);
/* home_page.c: sets `title`.  *app_page: the page to add for the routes of a single-page app, or NULL. */
int project_examine_home(struct project *p, const struct source **app_page, struct dsdn_error *error);

/* compile.c: sets program and program_len. */
int project_compile(struct project *p, struct dsdn_error *error);
/* project_top_files counts the files of the top folder that end in `suffix`, and lists them unless `found` is NULL. */
size_t project_top_files(const struct project *p, const char *suffix, const struct source **found);

#endif
