/* service_log.c: keeps the log of a service on the disk, so that it outlives the node's process.
 *
 * A program may print its secrets, so the log is encrypted, and like them it needs the node's key.  A file is
 * a series of frames: a u32 length, a nonce and a secret box.  `log` becomes `log.old` when it holds as much
 * as the memory does.  Nothing is synced, and a reader stops at the first damaged frame. */
#include "products/compute/node/service_private.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

enum {
    TEXT_MAX = 32 << 10,
    NONCE_AT = 4,
    BOX_AT = NONCE_AT + crypto_secretbox_NONCEBYTES,
    OVERHEAD = BOX_AT + crypto_secretbox_MACBYTES,
    FILE_MAX = SERVICE_OUTPUT_MAX + OVERHEAD + TEXT_MAX,
    BYTES_A_MS = 256, /* a program that prints more cannot wear the disk out; its log there has gaps */
};

static void derive_key(const struct hosted *h, uint8_t key[crypto_secretbox_KEYBYTES])
{
    static const char tag[] = "DSDN-service-log-v1";
    uint8_t input[sizeof tag + sizeof h->id];
    memcpy(input, tag, sizeof tag);
    memcpy(input + sizeof tag, h->id, sizeof h->id);
    crypto_generichash(key, crypto_secretbox_KEYBYTES, input, sizeof input, h->node->key.secret, 32);
}

/* Returns the length of the intact frames. */
static size_t load_file(struct hosted *h, const char *name, const uint8_t *key)
{
    char path[HOSTED_PATH_CAP];
    uint8_t *bytes, text[TEXT_MAX];
    size_t len, at = 0;
    hosted_path(h, name, path);
    if (dsdn_io_read_file(&dsdn_io_system, path, FILE_MAX, &bytes, &len, NULL)) return 0;
    while (len - at > OVERHEAD) {
        const uint8_t *frame = bytes + at;
        size_t text_len = dsdn_load32(frame);
        if (text_len > MIN(TEXT_MAX, len - at - OVERHEAD) ||
            crypto_secretbox_open_easy(text, frame + BOX_AT, OVERHEAD - BOX_AT + text_len, frame + NONCE_AT,
                                       key))
            break;
        service_output_add(&h->output, (struct dsdn_view){text, text_len});
        at += OVERHEAD + text_len;
    }
    free(bytes);
    return at;
}

void hosted_log_load(struct hosted *h)
{
    uint8_t key[crypto_secretbox_KEYBYTES];
    derive_key(h, key);
    (void)load_file(h, "log.old", key);
    h->kept_log.file_len = load_file(h, "log", key);
    h->kept_log.position = h->output.end;
    sodium_memzero(key, sizeof key);
}

static int append(struct hosted *h, struct dsdn_view text, struct dsdn_error *error)
{
    struct hosted_kept_log *log = &h->kept_log;
    uint8_t frame[OVERHEAD + TEXT_MAX], key[crypto_secretbox_KEYBYTES];
    char path[HOSTED_PATH_CAP], old[HOSTED_PATH_CAP];
    int fd;
    hosted_path(h, "log", path);
    hosted_path(h, "log.old", old);
    if (log->file_len >= SERVICE_OUTPUT_MAX) {
        (void)rename(path, old); /* otherwise it is overwritten */
        log->file_len = 0;
    }
    derive_key(h, key);
    dsdn_store32(frame, (uint32_t)text.len);
    randombytes_buf(frame + NONCE_AT, crypto_secretbox_NONCEBYTES);
    crypto_secretbox_easy(frame + BOX_AT, text.bytes, text.len, frame + NONCE_AT, key);
    sodium_memzero(key, sizeof key);
    int rc = dsdn_io_open(&dsdn_io_system, path, O_WRONLY | O_CREAT, 0600, &fd, error);
    if (rc) return rc;
    /* Frames that followed a damaged one must not come back after the new ones. */
    if (!log->is_cut) rc = dsdn_io_truncate(&dsdn_io_system, fd, log->file_len, path, error);
    if (!rc)
        rc = dsdn_io_write_at(&dsdn_io_system, fd, frame, OVERHEAD + text.len, log->file_len, path, error);
    close(fd);
    log->is_cut = !rc;
    if (!rc) log->file_len += OVERHEAD + text.len;
    return rc;
}

void hosted_log_store(struct hosted *h, bool is_last)
{
    struct hosted_kept_log *log = &h->kept_log;
    struct dsdn_error error;
    size_t stored = 0;
    int rc = DSDN_OK;
    if (!h->next || log->position == h->output.end || (!is_last && clock_ticks() < log->due_ms)) return;
    while (!rc && log->position < h->output.end) {
        struct dsdn_view text = service_output_peek(&h->output, &log->position);
        text.len = MIN(text.len, TEXT_MAX);
        if (!(rc = append(h, text, &error))) log->position += text.len;
        stored += text.len;
    }
    log->due_ms = clock_ticks() + (rc ? HOSTED_RETRY_MS : stored / BYTES_A_MS);
    if (rc && !log->has_failed) hosted_log(h, DSDN_WARN, "the log is kept only in memory: %s", error.message);
    log->has_failed = rc != DSDN_OK;
}
