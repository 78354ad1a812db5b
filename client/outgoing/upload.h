/* upload.h: puts the files of a public upload or export through the check (check.h).
 *
 *     outgoing_upload_begin(&o, client, allows_secrets, error);
 *     outgoing_upload_learn(&o, path, error);      each local file or folder that the user has named
 *     outgoing_upload_enter(&o, folder);           before the files of such a folder
 *     outgoing_upload_file(&o, &file, error);      each file
 *     return outgoing_end(&o, rc, error);          also after a failure
 *
 * A deployment leaves hidden files out before its check.  An upload must store all that it is given, so here
 * those of them that hold secrets are refused, and the others pass. */
#ifndef DSDN_CLIENT_OUTGOING_UPLOAD_H
#define DSDN_CLIENT_OUTGOING_UPLOAD_H

#include "client/outgoing/check.h"

struct outgoing_upload {
    const char *path; /* the local file; NULL: it has none */
    const char *name; /* that it gets; one of the two may be NULL */
    struct file_content content;
    const char *below; /* its name in the entered folder; NULL: the user has named the file itself */
};

int outgoing_upload_begin(struct outgoing *o, const struct dsdn_options *client, bool allows_secrets,
                          struct dsdn_error *error);
int outgoing_upload_learn(struct outgoing *o, const char *path, struct dsdn_error *error);
void outgoing_upload_enter(struct outgoing *o, const char *folder);
int outgoing_upload_file(struct outgoing *o, const struct outgoing_upload *file, struct dsdn_error *error);
/* For a name in an archive, which may be a file's or a folder's. */
void outgoing_upload_name(struct outgoing *o, const char *name);
/* All steps, for one file. */
int outgoing_upload_one(const struct dsdn_options *client, bool allows_secrets,
                        const struct outgoing_upload *file, struct dsdn_error *error);

#endif
