/* hash_thread.h: runs the serial hashes of a file beside the thread that reads, encrypts and sends it.
 *
 * Jobs are copied into a ring of 1.5 MiB, and run in order.  The caller waits while the ring is full, which
 * is a few milliseconds at most.  Every function accepts NULL for the thread, and a job then runs at once. */
#ifndef DSDN_STORAGE_FILES_HASH_THREAD_H
#define DSDN_STORAGE_FILES_HASH_THREAD_H

#include "sinks/transfer/midstate_file.h"

/* NULL: the file is small, the process has one processor or SHA-256 instructions, or no thread can start. */
struct hash_thread *hash_thread_new(uint64_t file_bytes);
void hash_thread_free(struct hash_thread *thread);

/* Continues the hash of a file, and perhaps that of a chunk.  Each view has at most DSDN_LEAF_BYTES. */
struct hash_job {
    struct dsdn_sha256 *whole;
    struct dsdn_view text;
    struct dsdn_sha256 *content; /* NULL: there is no chunk */
    struct dsdn_view stored;
    struct midstate_list midstates;
    uint32_t leaf;
};

/* The job's running hashes belong to the thread until hash_thread_wait. */
void hash_thread_add(struct hash_thread *thread, const struct hash_job *job);
void hash_thread_wait(struct hash_thread *thread);

#endif
