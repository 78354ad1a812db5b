/* folder.h: moves the files of a WASI program between folders of this machine and images. */
#ifndef DSDN_COMPUTE_WASI_FOLDER_H
#define DSDN_COMPUTE_WASI_FOLDER_H

#include "products/compute/wasi/envelope.h"

/* dsdn_wasi_folder_add adds the content of a folder beneath the path `prefix`, which may be "".  USAGE: it contains a symbolic link,
 * which could lead to files that the user did not name, or anything else that is not a file or a directory. */
int dsdn_wasi_folder_add(struct dsdn_wasi_files *files, const char *folder, const char *prefix, struct dsdn_error *error);

/* dsdn_wasi_folder_mount adds the value of a --dir option to call->files: DIR for /in, or DIR::/PATH.  `private_file` is that of
 * dsdn_wasi_folder_may_publish. */
int dsdn_wasi_folder_mount(struct dsdn_wasi_call *call, const char *option, const char *private_file, struct dsdn_error *error);

/* dsdn_wasi_folder_list has the same checks, but reads no file and has no limits.  It gives call->self and each entry to `each`: the
 * folder itself first, and every directory right before its content.  Of a file's content only the length is set. */
typedef int dsdn_wasi_entry_fn(void *self, const char *source, const struct dsdn_wasi_file *file, struct dsdn_error *error);
int dsdn_wasi_folder_list(const struct dsdn_wasi_call *call, const char *option, const char *private_file, dsdn_wasi_entry_fn *each,
                          struct dsdn_error *error);

/* dsdn_wasi_folder_pack makes the image of /data from a folder.  A missing folder counts as empty.  The caller frees the image. */
int dsdn_wasi_folder_pack(const char *folder, uint8_t **image, size_t *len, struct dsdn_error *error);

/* dsdn_wasi_folder_claim waits until no other run has claimed the folder, and calls `waiting` (may be NULL) once if it has to.  It
 * fails if dsdn_wasi_folder_replace could not replace the folder, whatever its content.  Unless *claim is -1, the caller closes that
 * descriptor to end the claim, also after a failure. */
int dsdn_wasi_folder_claim(const char *folder, void (*waiting)(const char *folder), int *claim, struct dsdn_error *error);

/* dsdn_wasi_folder_replace makes a folder hold exactly the files of an untrusted image.  It builds them next to the folder and swaps
 * the two, so a failure leaves the old content.  Paths that existed keep their owner and permissions.
 *
 * It discards only files whose image has the hash `before` (dsdn_workload_hash; may be NULL).  Otherwise it fails with EXISTS. */
int dsdn_wasi_folder_replace(const char *folder, struct dsdn_view image, const uint8_t *before, struct dsdn_error *error);

/* dsdn_wasi_folder_may_publish fails if the folder contains `private_file`, or a name such as .git, .env or .ssh.  With NULL, which
 * stands for a local run, it checks nothing. */
int dsdn_wasi_folder_may_publish(const char *folder, const char *private_file, struct dsdn_error *error);

#endif
