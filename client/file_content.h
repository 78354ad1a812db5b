/* file_content.h: the bytes of a file, which may be on disk, inside a layer, or in memory.
 *
 * The functions read piece by piece, so a file of any size needs little memory. */
#ifndef DSDN_CLIENT_FILE_CONTENT_H
#define DSDN_CLIENT_FILE_CONTENT_H

#include "log/base.h"
#include "log/error.h"

enum { CONTENT_PIECE_BYTES = 64 << 10 };

/* It owns nothing.  A file in a layer has two parts: its last `tail_len` bytes lie apart from the rest. */
struct file_content {
    const char *name;     /* for messages */
    const uint8_t *bytes; /* NULL: they are read from `fd` */
    int fd;
    uint64_t size, at, tail_len, tail_at;
    int (*read)(void *self, uint64_t offset, void *bytes, size_t len); /* if set, in place of `fd` */
    void *self;
};

int file_content_read(const struct file_content *c, uint64_t offset, uint8_t *bytes, size_t len,
                      struct dsdn_error *error);
int file_content_hash(const struct file_content *c, uint8_t hash[32], struct dsdn_error *error);
int file_content_equals(const struct file_content *a, const struct file_content *b, bool *equal,
                        struct dsdn_error *error);

/* Sets found[i] if texts[i] occurs in the content.  A text whose flag is set already is not sought. */
int file_content_search(const struct file_content *c, const char *const *texts, size_t cnt, bool *found,
                        struct dsdn_error *error);

#endif
