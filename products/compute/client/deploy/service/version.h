/* version.h: one version of a service: its image and its settings.  It is a file in the deployment's bucket,
 * so the bucket's history has the earlier ones.  Only the owner can decrypt it.  Pure functions. */
#ifndef DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_VERSION_H
#define DSDN_COMPUTE_CLIENT_DEPLOY_SERVICE_VERSION_H

#include "log/source.h"
#include "products/compute/images/manifest.h"
#include "products/compute/service/description.h"

#define DEPLOY_VERSION ".dsdn/service"
enum { VERSION_FILE_MAX = 128 << 10, VERSION_MANIFEST_MAX = 24 << 10, VERSION_TEXT_CAP = 2048 };

struct service_version {
    uint8_t manifest[VERSION_MANIFEST_MAX];
    size_t manifest_len;
    uint64_t memory_mb, processors, max_price, hours;
    uint64_t disk_mb; /* 0: the default */
    uint64_t save_limit; /* 0: it follows from the other settings */
    uint64_t save_s, probe_s, start_s;
    uint64_t default_saves; /* 1: the project does not set save_s, so the nodes may save less often */
    uint64_t is_sized;      /* 1: a deployment has chosen memory_mb, and the next one begins with it */
    char outbound[VERSION_TEXT_CAP], health[VERSION_TEXT_CAP]; /* "": none */
    char on[VERSION_TEXT_CAP];                                 /* who may run it, for client_consent_read */
    uint64_t has_no_port;
    char release[VERSION_TEXT_CAP], workers[VERSION_TEXT_CAP], schedule[VERSION_TEXT_CAP]; /* as in a body */
};

/* The manifest may point into the version.  TOO_LARGE. */
int service_version_set_manifest(struct service_version *v, const struct dsdn_image_manifest *manifest,
                                 struct dsdn_error *error);

/* Equal versions have equal files.  `file` starts empty. */
int service_version_seal(const struct service_version *v, const struct dsdn_sign_key *owner,
                         struct dsdn_buffer *file, struct dsdn_error *error);
/* MALFORMED. */
int service_version_open(struct dsdn_view file, const struct dsdn_sign_key *owner, struct service_version *v,
                         struct dsdn_error *error);

/* A variable of a manifest whose own layer has been dated (shipped.h): the start of its hash before that. */
#define VERSION_FILES_ID "DSDN_FILES_ID"
enum { VERSION_FILES_ID_LEN = 32 };

/* The index of the layer with the project's files.  The manifest has a layer. */
uint32_t version_own_layer(const struct dsdn_image_manifest *m);
/* It is the same for equal files, whatever their times, and also without the variable. */
void version_files_id(const struct dsdn_image_manifest *m, char id[VERSION_FILES_ID_LEN + 1]);
bool version_has_files_id(const struct dsdn_image_manifest *m);
void version_drop_files_id(struct dsdn_image_manifest *m);

/* The code of a version is its image and the way that it is run, but not its resources, prices or nodes, nor
 * the times of its files. */
bool service_version_has_code(const struct service_version *v, const struct service_body *body);
void service_version_take_code(struct service_version *v, const struct service_body *body);

#endif
