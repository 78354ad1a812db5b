/* resume.h: what an upload has to know to go on after its process ended (docs/formats/file.md, "Resume
 * journal"): all that it found out when it read the file.  The file key stands in it as in the manifest, locked for the
 * readers: no secret of its own. */
#ifndef DSDN_STORAGE_FILES_RESUME_H
#define DSDN_STORAGE_FILES_RESUME_H

#include "log/io.h"
#include "products/storage/files/format/format.h"

struct dsdn_resume {
    uint8_t genesis[32], owner[32], object[32];
    struct dsdn_file file;
    uint8_t rf;
    uint8_t tier; /* not in the journal */
    bool read; /* to its end: all chunks are known, and the file's hash */
    uint32_t head_len;
    uint8_t head[DSDN_FILE_HEAD_MAX]; /* of the manifest */
    uint32_t chunk_cnt;
    struct dsdn_file_chunk *chunks; /* size 0: not known yet; owned */
    uint8_t *sent;                  /* 1: a node confirmed it; owned, behind chunks */
};

/* dsdn_resume_room makes room for cnt chunks, zeroed.  NO_MEMORY. */
int dsdn_resume_room(struct dsdn_resume *r, uint32_t cnt, struct dsdn_error *error);
void dsdn_resume_free(struct dsdn_resume *r);

/* dsdn_resume_write puts the journal in its place, whole and durable or not at all; only its owner can read
 * it. */
int dsdn_resume_write(const struct dsdn_io *io, const char *path, const struct dsdn_resume *r,
                      struct dsdn_error *error);

/* dsdn_resume_read: NOT_FOUND; FORMAT, CHECKSUM, MALFORMED for a file that no upload wrote or that was
 * damaged.  Free it after a failure too. */
int dsdn_resume_read(const struct dsdn_io *io, const char *path, struct dsdn_resume *r,
                     struct dsdn_error *error);

/* dsdn_resume_note adds a chunk to a journal whose file is not read to its end yet, durably: only then may a byte of it leave. */
int dsdn_resume_note(const struct dsdn_io *io, const char *path, const struct dsdn_resume *r, uint32_t index,
                     struct dsdn_error *error);

/* dsdn_resume_mark notes that a chunk was sent.  Not synced: a mark that is lost costs a question, never a
 * byte of the file. */
int dsdn_resume_mark(const struct dsdn_io *io, const char *path, const struct dsdn_resume *r, uint32_t index,
                     struct dsdn_error *error);

#endif
