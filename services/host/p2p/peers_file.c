#include "services/host/p2p/peers_file.h"

#include "log/io.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int peers_file_load(const char *path, struct book *b, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    *b = (struct book){.cnt = 0};
    int rc = dsdn_io_read_file(&dsdn_io_system, path, BOOK_FILE_MAX, &bytes, &len, error);
    if (rc) return rc;
    rc = (len && bytes[0] == '{' ? book_from_json : book_decode)((struct dsdn_view){bytes, len}, b, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(bytes);
    return rc;
}

int peers_file_save(const char *path, const struct book *b, struct dsdn_error *error)
{
    struct dsdn_buffer bytes = {NULL, 0, 0};
    char lock_path[PATH_MAX + 8];
    int lock;
    (void)snprintf(lock_path, sizeof lock_path, "%s.lock", path);
    int rc = dsdn_io_open(&dsdn_io_system, lock_path, O_RDWR | O_CREAT, 0644, &lock, error);
    if (rc) return rc;
    rc = dsdn_io_lock(&dsdn_io_system, lock, lock_path, error);
    if (!rc) rc = book_encode(b, &bytes, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, bytes.bytes, bytes.len, error);
    dsdn_buffer_free(&bytes);
    (void)close(lock);
    return rc;
}
