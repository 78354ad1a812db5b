/* mirror.h: the one reader of a folder of days, on a disk or a web server, for audits and daemons alike
 * (docs/formats/days.md).  Its calls wait for the disk or the server. */
#ifndef DSDN_ADAPTERS_DAYS_READ_MIRROR_H
#define DSDN_ADAPTERS_DAYS_READ_MIRROR_H

#include "adapters/days/read/index.h"
#include "log/genesis.h"
#include "net/download/download.h"

#include <stdio.h>

enum { MIRROR_NAME_MAX = 2048 };

/* How long its user waits. */
struct mirror_patience {
    uint32_t timeout_ms;
    bool (*is_stopped)(const void *self);
    void (*retries)(const void *self, const char *trouble); /* once for a file that fails; may be NULL */
    const void *self;
};

struct mirror {
    const char *name; /* URL or path, as typed */
    struct mirror_patience patience;
    struct download_server server;
    struct days_index index;
    struct day unlisted; /* the day after the last of the index, if the copy has it; else its date is "" */
};

struct mirror_file {
    char name[MIRROR_NAME_MAX + 32];
    struct download *download;
    FILE *file;
    char *buffer; /* of `file` */
};

bool mirror_is_url(const char *name);

/* mirror_open reads the index.  `alone`: there is no other copy to turn to.  mirror_close may follow in any
 * case. */
int mirror_open(struct mirror *m, const char *name, bool alone, const struct mirror_patience *patience,
                struct dsdn_error *error);
void mirror_close(struct mirror *m);

int mirror_read_genesis(struct mirror *m, struct dsdn_genesis *genesis, struct dsdn_error *error);
/* WRONG_GENESIS: the index names another hash. */
int mirror_check_network(const struct mirror *m, const uint8_t genesis[32], struct dsdn_error *error);

/* Appends a file of at most `most` bytes. */
int mirror_read(struct mirror *m, const char *file, size_t most, struct dsdn_buffer *out,
                struct dsdn_error *error);
/* Appends a small file that the copy at `name` need not have, and does not wait long for it. */
bool mirror_read_optional(const char *name, const char *file, const struct mirror_patience *patience,
                          struct dsdn_buffer *out);

/* A file that cannot be opened fails when it is read.  mirror_file_read is as download_read. */
int mirror_file_open(struct mirror_file *f, struct mirror *m, const struct day *day,
                     struct dsdn_error *error);
int mirror_file_read(struct mirror_file *f, uint8_t *bytes, size_t cap, size_t *len,
                     struct dsdn_error *error);
/* A fault of the bytes that the transfer may have caused becomes IO.  Returns the code of *fault. */
int mirror_file_blame(const struct mirror_file *f, struct dsdn_error *fault);
void mirror_file_close(struct mirror_file *f);

#endif
