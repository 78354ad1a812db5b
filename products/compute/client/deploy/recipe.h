/* recipe.h: how to build and start a project in Python, Node.js or Go, or a container image
 * (docs/reference/projects.md). Detection reads the sources as text, and runs nothing. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_RECIPE_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_RECIPE_H

#include "products/compute/client/deploy/model.h"
#include "products/compute/client/deploy/sources.h"

enum { RECIPE_LINE_CAP = 4096, RECIPE_WORD_CAP = 128 };

struct project;

/* The lines of a Procfile. */
struct procfile {
    char *text; /* the others point into it */
    const char *web, *release;
    struct word_list workers;
    bool is_program; /* the first worker is the service's command */
};

/* It starts zeroed. */
struct recipe {
    const char *base;              /* "python", "node" or "go"; NULL: none was found */
    const char *kind;              /* such as "Flask" */
    char line[RECIPE_LINE_CAP];    /* for the shell; "": unknown */
    char instance[FOLDER_KEY_CAP]; /* Flask's folder for data; "": it uses none */
    char prelude[RECIPE_LINE_CAP]; /* for the shell, before the server */
    char package[FOLDER_KEY_CAP];  /* of Go, to be built */
    struct word_list packages, environment;
    bool serves;        /* it listens for requests */
    bool has_routes;    /* it does more than serve its pages */
    bool compiles;      /* `npm run build` makes the server */
    bool skips_hook;    /* npm would run a script before `line` */
    bool lacks_express; /* it is imported, but is not a dependency */
};

/* recipe_choose decides whether the project runs in an image, and if so sets p->is_image and its type.
 * `plain` is its type otherwise, or 0. */
int recipe_choose(struct project *p, unsigned plain, struct dsdn_error *error);
/* recipe_keep_type settles an ambiguous project by what is deployed, so that a guess neither rents nodes nor
 * stops a server. */
int recipe_keep_type(struct project *p, unsigned deployed, struct dsdn_error *error);
/* Whether a project that is taken for a site is only a server, should its build script make no pages. */
bool recipe_may_be_only_server(const struct project *p);
void recipe_free(struct recipe *r);

/* recipe_keep_build leaves a deployed service with or without its Dockerfile, because each way has its own
 * places for data. */
void recipe_keep_build(struct project *p, struct dsdn_view manifest);

/* recipe_report.c.  recipe_describe says what was detected. */
void recipe_describe(struct project *p);
/* recipe_check_sources fails with USAGE if a service would lack a file's content, or show its code to the public. */
int recipe_check_sources(struct project *p, struct dsdn_error *error);
void recipe_name_unread_files(struct project *p);
/* False for hidden files and the output of tools. */
bool recipe_includes(const struct source *file);
/* Sets p->empty_folders to the folders from which recipe_includes takes no file, such as one with only a
 * .gitkeep.  Their names have no final slash. */
int recipe_find_empty_folders(struct project *p, struct dsdn_error *error);
/* recipe_image.c.  The image is freed after a failure too. */
int recipe_image(struct project *p, struct image_builder *builder, struct local_image *image,
                 struct server_needs *needs, struct dsdn_error *error);

/* ---- for the languages ---- */

#define RECIPE_DOCKERFILE_MARK "DSDN_BUILT_FROM=Dockerfile" /* a variable of such an image */

bool recipe_is(const struct recipe *r, const char *base);
/* procfile.c.  It warns of each line that it does not pass on.  The result is freed after a failure too. */
int procfile_read(struct project *p, struct procfile *file, struct dsdn_error *error);
/* procfile_add_worker puts one that runs beside the program into the settings. */
int procfile_add_worker(struct project *p, const char *command, struct dsdn_error *error);
void procfile_free(struct procfile *file);

/* `line` is the user's command, or NULL. */
void recipe_of_python(struct project *p, const char *line, struct recipe *r);
void recipe_of_node(struct project *p, const char *line, struct recipe *r);
void recipe_of_go(struct project *p, const char *line, struct recipe *r);
/* recipe_compile_go writes the programs to `folder`. */
int recipe_compile_go(const struct project *p, const char *folder, struct dsdn_error *error);

/* recipe_grep finds an extended regular expression in a line of a file, which may be NULL.  Comment lines are
 * skipped.  `word` gets the first group, and may be NULL. */
bool recipe_grep(struct project *p, const struct source *file, const char *pattern,
                 char word[RECIPE_WORD_CAP]);
/* recipe_search returns the likeliest entry point among the matching source files of a base, or NULL. */
const struct source *recipe_search(struct project *p, const char *base, const char *pattern);

#endif
