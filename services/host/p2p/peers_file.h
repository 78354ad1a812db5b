/* peers_file.h: the address book on disk, for a running peer and for tools. */
#ifndef DSDN_SERVICES_HOST_P2P_PEERS_FILE_H
#define DSDN_SERVICES_HOST_P2P_PEERS_FILE_H

#include "adapters/p2p/book.h"

#define PEERS_FILE "peers.dat"

/* peers_file_load reads either form: binary, or the JSON of book_to_json.  It overwrites *b; book_clear frees it.  NOT_FOUND, IO,
 * and the errors of book_decode. */
int peers_file_load(const char *path, struct book *b, struct dsdn_error *error);
/* peers_file_save replaces the file atomically, in the binary form.  LOCKED: another process is doing so. */
int peers_file_save(const char *path, const struct book *b, struct dsdn_error *error);

#endif
