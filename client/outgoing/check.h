/* check.h: the one check for secrets (docs/reference/deploy.md, "Secrets").  Every deployment and run passes
 * it (products/compute/client/deploy/outgoing.h), and so does every public upload and export (upload.h).
 *
 *     surroundings_learn(&o.around, ...);    first, each folder whose .env files count
 *     surroundings_enter(&o.around, ...);    the folder to which the next names belong
 *     outgoing_file(&o, &file, error);       each file
 *     return outgoing_end(&o, rc, error);    the warnings, and the refusal
 *
 * It remembers nothing, so the same files get the same answer at each attempt.  It needs no open client and
 * no network, so that every part of the client can call it.  USAGE: a file is refused. */
#ifndef DSDN_CLIENT_OUTGOING_CHECK_H
#define DSDN_CLIENT_OUTGOING_CHECK_H

#include "products/compute/client/images/layer_files.h"
#include "client/outgoing/surroundings.h"

/* The running version of a service.  `open` gives the layer that this one of the new image replaces, or
 * NULL.  It is called only if there is a secret to look for. */
struct outgoing_earlier {
    int (*open)(void *self, size_t layer, const struct layer_files **files, struct dsdn_error *error);
    void *self;
};

/* Who can read the files. */
enum outgoing_audience {
    OUTGOING_CHOSEN,  /* the owner, and nodes that the owner names for a run */
    OUTGOING_SERVICE, /* the nodes that run it */
    OUTGOING_PUBLIC
};

/* Set the first group and `around`, and zero the rest. */
struct outgoing {
    enum outgoing_audience audience;
    bool is_site, is_built;          /* the second: by a script, during this deployment */
    bool is_run, is_base, is_upload; /* these have no dsdn.yaml */
    bool is_of_library;              /* a run that a program has submitted */
    bool force;                      /* for an upload: --allow-secrets */
    struct outgoing_earlier earlier;
    size_t layer; /* that is being checked */

    struct surroundings around;
    struct word_list listed[IGNORE_FILES], doubtful;
    bool *earlier_values; /* for each secret value, whether the earlier layer has it; NULL: not searched */
    bool lacks_earlier;
    size_t finding_cnt, refusal_cnt, warning_cnt;
    struct dsdn_error refusal;     /* the first */
    size_t finding_len;            /* of its name and reason */
    char refused[160];             /* the first names, for an upload's error */
    bool has_folder, has_own_key;  /* these change its advice */
    char private_folder[PATH_MAX]; /* the last that was reported */
};

struct outgoing_file {
    const char *name;       /* in the entered folder; if it is foreign, its path in the image */
    const char *other_name; /* that of a link's target, or of a copy in an image; may be NULL */
    struct file_content content;
    bool is_foreign;         /* it is none of the user's files, and may be another author's */
    bool is_named;           /* by the user, or made for this command, so no list of ignored files counts */
    const char *stored_name; /* that an upload gives it; may be NULL */
};

int outgoing_file(struct outgoing *o, const struct outgoing_file *file, struct dsdn_error *error);
/* Seeks only the values of .env, in a later part of a file. */
int outgoing_rest(struct outgoing *o, const char *name, struct dsdn_view bytes, struct dsdn_error *error);

#define OUTGOING_CREDENTIALS ": it seems to hold keys or passwords"
#define OUTGOING_IGNORED     ": Git ignores it, and it looks private"
/* Reports a finding in what is public and has no dsdn.yaml.  The reason follows the name. */
void outgoing_report_public(struct outgoing *o, const char *name, const char *reason);

/* The following files are in this layer. */
void outgoing_set_layer(struct outgoing *o, size_t layer);
/* Fails if a file was refused since the last verdict. */
int outgoing_verdict(struct outgoing *o, struct dsdn_error *error);
/* It frees `o`, and returns `rc` unless that is 0. */
int outgoing_end(struct outgoing *o, int rc, struct dsdn_error *error);

#endif
