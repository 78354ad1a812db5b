/* db_server.h: recognises the folders of database servers, and finds out whether a server uses one.
 *
 * No file proves that: a snapshot, a copy and the folder of a crashed server have the same pid file.  So the
 * evidence is a lock or a process, and files are compared by device and inode, because a server in a
 * container knows them under other paths. */
#ifndef DSDN_STORAGE_CLIENT_BACKUP_DB_SERVER_H
#define DSDN_STORAGE_CLIENT_BACKUP_DB_SERVER_H

#include <stddef.h>

struct db_server {
    const char *name;
    const char *dump;        /* the command that makes one */
    const char *marks[4];    /* files that only its folder has.  Both lists end with NULL */
    const char *programs[3]; /* as the kernel names its processes */
};

/* The server that has a file of this path, or NULL.  *folder_len: the bytes of the path that name its folder,
 * with the slash. */
const struct db_server *db_server_of_file(const char *path, size_t *folder_len);

/* False also for a server that this process cannot see, as from another container. */
bool db_server_uses(const struct db_server *server, const char *folder);

#endif
