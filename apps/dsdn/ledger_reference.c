#include "apps/dsdn/ledger_reference.h"

#include "client/once.h"
#include "log/batch.h"
#include "log/hash.h"
#include "log/io.h"
#include "log/private_dir.h"
#include "net/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LOCK_POLL_MS = 50, NAME_CAP = 80 };

static int take_turn(int lock, const uint8_t name[32], uint64_t end_ms, const char *path,
                     struct dsdn_error *error)
{
    struct flock byte = {
        .l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = (off_t)(dsdn_load32(name) >> 1), .l_len = 1};
    while (fcntl(lock, F_SETLK, &byte) != 0) {
        if (errno != EAGAIN && errno != EACCES) return dsdn_fail_errno(error, errno, "cannot lock %s", path);
        if (clock_ticks() >= end_ms)
            return dsdn_fail(error, DSDN_E_LOCKED, "another command is still sending this reference");
        clock_sleep(LOCK_POLL_MS);
    }
    return DSDN_OK;
}

static bool choose_file(struct ledger_reference *r, const struct options *o, const uint8_t genesis[32],
                        const char *text, uint8_t hash[32])
{
    char name[NAME_CAP] = "sent/";
    struct dsdn_sha256 sum;
    dsdn_sha256_init(&sum);
    dsdn_sha256_update(&sum, genesis, 32);
    dsdn_sha256_update(&sum, text, strlen(text));
    dsdn_sha256_final(&sum, hash);
    dsdn_hex_encode(hash, 32, name + strlen(name));
    return options_home(o, name, r->path, sizeof r->path);
}

bool ledger_reference_has_folder(const struct options *o)
{
    char folder[PATH_MAX];
    return options_home(o, "sent", folder, sizeof folder) && access(folder, F_OK) == 0;
}

/* A file that cannot be looked at counts, so that opening it says why. */
static bool may_have_file(const struct options *o, const uint8_t genesis[32], const char *text)
{
    struct ledger_reference r;
    uint8_t hash[32];
    return choose_file(&r, o, genesis, text, hash) &&
           (access(r.path, F_OK) == 0 || (errno != ENOENT && ledger_reference_has_folder(o)));
}

bool ledger_reference_is_stored(const struct options *o, const uint8_t genesis[32], const char *text)
{
    char *canonical; /* if there is none, opening says why */
    const bool is_stored = client_reference_text(text, &canonical, NULL) ||
                           may_have_file(o, genesis, canonical) || may_have_file(o, genesis, text);
    free(canonical);
    return is_stored;
}

int ledger_reference_open(struct ledger_reference *r, const struct options *o, const uint8_t genesis[32],
                          const char *text, uint64_t end_ms, struct dsdn_error *error)
{
    char folder[PATH_MAX], lock[PATH_MAX], untrimmed[PATH_MAX];
    uint8_t hash[32];
    char *canonical;
    int rc = client_reference_text(text, &canonical, error);
    if (rc) return rc;
    bool fits = choose_file(r, o, genesis, text, hash);
    memcpy(untrimmed, r->path, sizeof untrimmed);
    fits = fits && choose_file(r, o, genesis, canonical, hash);
    free(canonical);
    if (!fits || !options_home(o, "sent", folder, sizeof folder) ||
        !options_home(o, "sent/lock", lock, sizeof lock))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");

    rc = options_make_home(o, error);
    if (!rc) rc = dsdn_private_dir_make(folder, error);
    if (!rc) rc = dsdn_io_open(&dsdn_io_system, lock, O_RDWR | O_CREAT, 0600, &r->lock, error);
    r->is_open = !rc;
    if (!rc) rc = take_turn(r->lock, hash, end_ms, lock, error);
    if (rc) return rc;
    /* Release 0.5.0 named the file after the reference as it was typed. */
    if (access(r->path, F_OK) != 0 && rename(untrimmed, r->path) != 0 && errno != ENOENT)
        return dsdn_fail_errno(error, errno, "cannot rename %s", untrimmed);
    rc = dsdn_io_read_file(&dsdn_io_system, r->path, DSDN_BATCH_LIMIT, &r->earlier, &r->earlier_len, error);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    return rc ? rc
              : dsdn_io_sync_dir(&dsdn_io_system, folder, error); /* its writer may not have got that far */
}

void ledger_reference_close(struct ledger_reference *r)
{
    if (r->is_open) close(r->lock);
    free(r->earlier);
    *r = (struct ledger_reference){.is_open = false};
}

int ledger_reference_store(const struct ledger_reference *r, struct dsdn_view transaction,
                           struct dsdn_error *error)
{
    return dsdn_io_write_file(&dsdn_io_system, r->path, transaction.bytes, transaction.len, error);
}
