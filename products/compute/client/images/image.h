/* image.h: makes an image on the user's machine from a script, a project or a container image.
 *
 * Nothing here reads a network's state.  Layers are files in the user's cache folder, named by their SHA-256.
 * Every path that a builder returns stays valid until the builder is closed, whatever other commands do
 * meanwhile.
 *
 * NOT_FOUND: a tool is missing, and the message names its package.  MALFORMED, FORMAT, TOO_LARGE: the input
 * is refused. */
#ifndef DSDN_COMPUTE_CLIENT_IMAGES_IMAGE_H
#define DSDN_COMPUTE_CLIENT_IMAGES_IMAGE_H

#include "client/dsdn.h"
#include "client/words.h"
#include "products/compute/images/manifest.h"

#include <limits.h>

#define LOCAL_APP_FOLDER "/app" /* where a script or a project is in its image */
#define LOCAL_PYTHON_HOOKS "/.dsdn-python" /* the folder of local_image_adapt_python */
#define LOCAL_TREE_SUFFIX                                                                                    \
    ".tree" /* after the path of a layer: its extracted copy, which is evicted with it */

enum { LOCAL_LAYERS_MAX = 8, LOCAL_NAME_CAP = 64, LOCAL_PLATFORM_CAP = 128 };

/* A layer, or a machine. */
struct local_layer {
    uint8_t hash[32];
    uint64_t size;
    char path[PATH_MAX]; /* "": a published layer that has not been fetched */
    bool is_code;        /* it has the user's code, and so changes with each edit */
};

/* A base is an image too, without a command. */
struct local_image {
    char base[LOCAL_NAME_CAP];                   /* "": none */
    char platform[LOCAL_PLATFORM_CAP];           /* of the base, such as "glibc=2.41 python=3.13.5" */
    struct local_layer layers[LOCAL_LAYERS_MAX]; /* the lowest first */
    size_t layer_cnt, base_layer_cnt;            /* the base's layers come first */
    struct word_list command;                    /* the first word is looked up in the image's PATH */
    struct word_list default_arguments;          /* follow the command if the user gives no arguments */
    struct word_list environment;                /* NAME=VALUE, including the base's */
    char folder[PATH_MAX];                       /* the working folder */
    struct dsdn_image_defaults defaults;         /* of a model; otherwise zero */
    uint16_t port;                               /* the lowest exposed TCP port; 0: none */
    struct word_list volumes;                    /* folders that a service keeps */
    int stop_signal;                             /* that stops a service; 0: SIGTERM */
    struct word_list warnings;                   /* about what a container image asks for in vain */
    char private_file[NAME_MAX];                 /* one that a script imports; "": none */
    char sources[PATH_MAX];                      /* the folder whose files the last layer has; "": none */
    struct word_list local_packages;             /* the folders from which packages were installed */
};

/* Fails if the image has a private file, and so can run only on this machine. */
int local_image_may_leave(const struct local_image *image, struct dsdn_error *error);

/* An image is freed after a failure too. */
void local_image_free(struct local_image *image);

/* Set the first group of members, and zero the rest. */
struct image_builder {
    const struct dsdn_options *options; /* for notices and cancellation */
    /* Fills platform, layers, layer_cnt and environment of a published base, or fails with NOT_FOUND.  NULL:
     * local_base is used. */
    int (*find_base)(void *self, const char *name, struct local_image *base, struct dsdn_error *error);
    /* Downloads a layer of such a base to a new file.  The builder checks the hash. */
    int (*fetch_layer)(void *self, const struct local_layer *layer, const char *path,
                       struct dsdn_error *error);
    void *self;
    const char *llama_folder; /* a build of llama.cpp for the base `llama`; NULL: conda-forge's */
    bool refresh;             /* build and resolve again what the cache has */
    const struct word_list *build_files; /* patterns of private files that builds may use; may be NULL */

    struct build_cache *cache;
};

void image_builder_close(struct image_builder *b);

/* ---- bases and machines ---- */

extern const char *const local_base_names[]; /* ends with NULL */

/* Both take it from the cache, or else build it. */
int local_base(struct image_builder *b, const char *name, struct local_image *base, struct dsdn_error *error);
int local_machine(struct image_builder *b, uint32_t memory_mib, struct local_layer *machine,
                  struct dsdn_error *error);

/* Writes a base to "oci:FOLDER[:TAG]", "oci-archive:FILE", "docker-archive:FILE[:NAME]" or "docker://...". */
int local_base_export(struct image_builder *b, const char *name, const char *reference,
                      struct dsdn_error *error);

/* ---- images ---- */

/* The base alone, from find_base. */
int local_image_of_base(struct image_builder *b, const char *name, struct local_image *image,
                        struct dsdn_error *error);

/* By the name's ending or the first line. */
bool local_image_is_script(const char *path);
/* A Python script with the local modules that it imports.  `requirements` is a file; NULL: they are looked
 * for. */
int local_image_of_script(struct image_builder *b, const char *script, const char *requirements,
                          struct local_image *image, struct dsdn_error *error);

struct local_file {
    const char *name; /* relative, in the image */
    const char *real; /* the regular file with its content: absolute, or relative to the project's folder */
};

struct local_project {
    const char *base; /* "python" and "node" get a layer of dependencies, whose programs are in PATH */
    const char *folder;
    const struct local_file
        *files; /* node_modules, virtual environments, __pycache__ and registry credentials are left out */
    size_t file_cnt;
    const char *const *empty_folders; /* relative; NULL, or ends with NULL */
    const char *requirements;    /* Python: a file; NULL: requirements.txt, else pyproject.toml */
    const char *const *packages; /* Python: further requirements, such as a server; NULL, or ends with NULL */
    bool is_service;             /* Python: its SQLite databases are kept in /data */
    bool runs_once;              /* its bulk gets a layer of its own (bulk.h) */
    bool is_compiled; /* it gets no dependencies, and needs the base only for a shell and the like */
};

/* Adds the words of the command that installs the packages of a Node project as its lock file says. */
void local_node_installation(const char *folder, bool for_production, struct word_list *command);

/* The caller sets the command. */
int local_image_of_project(struct image_builder *b, const struct local_project *project,
                           struct local_image *image, struct dsdn_error *error);

/* It begins with docker://, oci:, oci-archive:, docker-archive: or model:. */
bool local_image_is_reference(const char *text);
/* Entrypoint becomes `command`, and Cmd `default_arguments`.  Either may be empty. */
int local_image_of_reference(struct image_builder *b, const char *reference, struct local_image *image,
                             struct dsdn_error *error);

/* Adds the volumes and the stop signal to the command and the environment, which must be complete. */
int local_image_for_service(const struct image_builder *b, struct local_image *image,
                            struct dsdn_error *error);

/* Builds a Dockerfile, which is named relative to `folder`, with buildah, podman or docker.  `*needs_private` tells
 * whether it has failed for lack of a file that is left out. */
int local_image_of_dockerfile(struct image_builder *b, const char *folder, const char *dockerfile,
                              struct local_image *image, bool *needs_private, struct dsdn_error *error);

/* Adds a layer, such as a model, that has `files` of `folder` below the absolute path `target`. */
int local_image_add_files(struct image_builder *b, const char *folder, const struct local_file *files,
                          size_t file_cnt, const char *target, struct local_image *image,
                          struct dsdn_error *error);

/* Sets the path of a published layer or machine, from the cache or else with fetch_layer. */
int local_layer_fetch(struct image_builder *b, struct local_layer *layer, struct dsdn_error *error);

#endif
