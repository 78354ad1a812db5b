#include "sinks/committee/keyring.h"

#include "sinks/publish/journal.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

enum { RANDOM = 1, SHARE = 2, OVER = 3, HEAD = 9, KEPT = DSDN_KEYRING_SHARES + 1 };

/* A secret as it is on the disk, and open. */
struct secret {
    uint8_t record[HEAD + DSDN_SHARE_FILE_LEN]; /* record[0] is 0: free */
    struct dsdn_frost_secret_share open;
};

struct dsdn_keyring {
    struct dsdn_keyring_options options;
    struct dsdn_journal *journal;
    struct secret secrets[KEPT]; /* oldest first */
    uint32_t cnt;
    uint64_t floor; /* epochs below are over */
};

static uint64_t epoch_of(const struct secret *s)
{
    return dsdn_load64(s->record + 1);
}

static void drop(struct dsdn_keyring *k, uint32_t at)
{
    k->cnt--;
    memmove(&k->secrets[at], &k->secrets[at + 1], (k->cnt - at) * sizeof *k->secrets);
    dsdn_frost_wipe(&k->secrets[k->cnt], sizeof *k->secrets);
}

static void forget_below(struct dsdn_keyring *k, uint64_t epoch)
{
    for (uint32_t i = k->cnt; i--;)
        if (epoch_of(&k->secrets[i]) < epoch) drop(k, i);
    if (epoch > k->floor) k->floor = epoch;
}

/* What makes room.  Of several shares for one epoch the two newest may yet sign, and so may an older epoch's,
 * whose committee goes on until one of them takes over. */
static uint32_t needless(const struct dsdn_keyring *k, uint64_t epoch)
{
    uint32_t oldest = 0, cnt = 0;
    for (uint32_t i = k->cnt; i--;)
        if (k->secrets[i].record[0] == SHARE && epoch_of(&k->secrets[i]) == epoch) {
            oldest = i;
            cnt++;
        }
    return cnt > 1 ? oldest : 0;
}

/* Random bytes take the place of older ones: there is one ceremony at a time. */
static struct secret *place_for(struct dsdn_keyring *k, uint8_t what, uint64_t epoch)
{
    for (uint32_t i = k->cnt; what == RANDOM && i--;)
        if (k->secrets[i].record[0] == RANDOM) drop(k, i);
    if (k->cnt == KEPT) drop(k, needless(k, epoch));
    return &k->secrets[k->cnt++];
}

static int recall(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    struct dsdn_keyring *k = self;
    if (len == HEAD && payload[0] == OVER) {
        forget_below(k, dsdn_load64(payload + 1));
        return DSDN_OK;
    }
    if (len != HEAD + DSDN_SHARE_FILE_LEN || (payload[0] != RANDOM && payload[0] != SHARE))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the file of DKG secrets has an unknown record");
    memcpy(place_for(k, payload[0], dsdn_load64(payload + 1))->record, payload, len);
    return DSDN_OK;
}

int dsdn_keyring_open(const struct dsdn_keyring_options *options, struct dsdn_keyring **out,
                      struct dsdn_error *error)
{
    struct dsdn_keyring *k = calloc(1, sizeof *k);
    bool created;
    uint64_t cut;
    *out = NULL;
    if (!k) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the secrets of key ceremonies");
    k->options = *options;
    struct dsdn_journal_options journal = {.io = options->io,
                                           .path = options->path,
                                           .kind = DSDN_JOURNAL_KEYRING,
                                           .genesis = options->genesis,
                                           .payload_max = HEAD + DSDN_SHARE_FILE_LEN,
                                           .record = recall,
                                           .self = k};
    int rc = dsdn_journal_open(&journal, &k->journal, &created, &cut, error);
    for (uint32_t i = 0; !rc && i < k->cnt;
         i++) { /* only what is still of use: a passphrase takes its time */
        rc = dsdn_share_open(k->secrets[i].record + HEAD, DSDN_SHARE_FILE_LEN, options->lock,
                             &k->secrets[i].open, error);
        if (rc) dsdn_error_at(error, options->path, DSDN_NO_OFFSET);
    }
    if (rc)
        dsdn_keyring_close(k);
    else
        *out = k;
    return rc;
}

void dsdn_keyring_close(struct dsdn_keyring *k)
{
    if (!k) return;
    dsdn_journal_close(k->journal);
    dsdn_frost_wipe(k->secrets, sizeof k->secrets);
    free(k);
}

static int write_down(struct dsdn_keyring *k, uint8_t what, uint64_t epoch,
                      const struct dsdn_frost_secret_share *share, const uint8_t public_share[32],
                      struct dsdn_error *error)
{
    uint8_t record[HEAD + DSDN_SHARE_FILE_LEN] = {what};
    dsdn_store64(record + 1, epoch);
    int rc = dsdn_share_seal(share, public_share, k->options.lock, record + HEAD, error);
    if (!rc) rc = dsdn_journal_append(k->journal, &(struct dsdn_view){record, sizeof record}, 1, error);
    if (!rc) rc = dsdn_journal_sync(k->journal, error);
    if (rc) return rc;
    struct secret *s = place_for(k, what, epoch);
    memcpy(s->record, record, sizeof record);
    s->open = *share;
    return DSDN_OK;
}

int dsdn_keyring_random(struct dsdn_keyring *k, uint64_t epoch, bool known, uint8_t random[32],
                        struct dsdn_error *error)
{
    struct dsdn_frost_secret_share fresh = {.id = 0};
    static const uint8_t nobody[32];
    for (uint32_t i = 0; i < k->cnt; i++)
        if (k->secrets[i].record[0] == RANDOM && epoch_of(&k->secrets[i]) == epoch) {
            memcpy(random, k->secrets[i].open.scalar, 32);
            return DSDN_OK;
        }
    if (known)
        return dsdn_fail(error, DSDN_E_NOT_FOUND, "the secret seed for this epoch's DKG is missing");
    if (getrandom(fresh.scalar, 32, 0) != 32)
        return dsdn_fail_errno(error, errno, "cannot get random bytes for the DKG");
    int rc = write_down(k, RANDOM, epoch, &fresh, nobody, error);
    if (!rc) memcpy(random, fresh.scalar, 32);
    dsdn_frost_wipe(&fresh, sizeof fresh);
    return rc;
}

int dsdn_keyring_keep(struct dsdn_keyring *k, uint64_t epoch, const struct dsdn_frost_secret_share *share,
                      const uint8_t public_share[32], struct dsdn_error *error)
{
    for (uint32_t i = 0; i < k->cnt; i++)
        if (k->secrets[i].record[0] == SHARE && dsdn_equal32(k->secrets[i].open.group_key, share->group_key))
            return DSDN_OK;
    return write_down(k, SHARE, epoch, share, public_share, error);
}

const struct dsdn_frost_secret_share *dsdn_keyring_share(const struct dsdn_keyring *k, uint32_t n)
{
    for (uint32_t i = 0; i < k->cnt; i++)
        if (k->secrets[i].record[0] == SHARE && !n--) return &k->secrets[i].open;
    return NULL;
}

static int write_live(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    const struct dsdn_keyring *k = self;
    uint8_t over[HEAD] = {OVER};
    dsdn_store64(over + 1, k->floor);
    int rc = dsdn_journal_append(to, &(struct dsdn_view){over, sizeof over}, 1, error);
    for (uint32_t i = 0; !rc && i < k->cnt; i++)
        rc = dsdn_journal_append(to, &(struct dsdn_view){k->secrets[i].record, sizeof k->secrets[i].record},
                                 1, error);
    return rc;
}

int dsdn_keyring_over(struct dsdn_keyring *k, uint64_t epoch, struct dsdn_error *error)
{
    uint32_t cnt = k->cnt;
    if (epoch <= k->floor) return DSDN_OK;
    forget_below(k, epoch);
    return cnt == k->cnt ? DSDN_OK : dsdn_journal_rewrite(k->journal, write_live, k, error);
}
