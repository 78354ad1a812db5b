/* reading_key.h: the keys of a private ledger, and what they seal (docs/formats/private-ledger.md).
 *
 * Each UTC day has a secret, and the secret of a day is a hash of the next day's.  So a *reading key*, which
 * is the secret of its last day, opens that day and all earlier ones.  The secret of the first day opens the
 * genesis, which commits to it.
 *
 * A batch is sealed on its way to the DA layer, and a height is opened when it comes back.  Everything else
 * sees plain batches, and so do a log directory, an archive and a checkpoint.  Their genesis stays sealed,
 * because its hash covers the sealed bytes.
 *
 * A program decodes the same genesis in many places, so it names its key once, with dsdn_reading_key_use.
 * From then on, the functions of genesis.h open a genesis that the key fits, and attach the key to it.
 *
 * Keys never change, and live as long as the process.  Any thread may call any function here. */
#ifndef DSDN_LOG_READING_KEY_H
#define DSDN_LOG_READING_KEY_H

#include "log/da.h"
#include "log/genesis.h"
#include "log/source.h"

#define DSDN_DAY_MS UINT64_C(86400000)

enum {
    DSDN_READING_DAYS = 36525,      /* of a master key */
    DSDN_HOST_KEY_DAYS = 400,       /* by which the last day of a host's key may lie ahead */
    DSDN_READING_KEY_TEXT = 128,    /* room for a key's text */
    DSDN_READING_DATE = 11,         /* room for 2027-01-02 */
    DSDN_SEALED_OVERHEAD = 80,      /* by which a sealed batch is longer */
    DSDN_SEALED_PROFILE_MAX = 65440 /* of the profile of a genesis that is to be sealed */
};

/* ---- keys ---- */

/* Days count from 1970, in UTC. */
struct dsdn_reading_days {
    uint32_t first, last;
};

/* Makes the key whose last day has this secret.  USAGE: there are no such days, or too many. */
int dsdn_reading_key_make(struct dsdn_reading_days days, const uint8_t secret[32],
                          const struct dsdn_reading_key **key, struct dsdn_error *error);
/* Makes the key that ends on an earlier day, or on the same.  USAGE: `from` does not have that day. */
int dsdn_reading_key_until(const struct dsdn_reading_key *from, uint32_t last_day,
                           const struct dsdn_reading_key **key, struct dsdn_error *error);

struct dsdn_reading_days dsdn_reading_key_days(const struct dsdn_reading_key *key);
/* The end of the key's last day.  It seals the batches whose time is below this. */
uint64_t dsdn_reading_key_end_ms(const struct dsdn_reading_key *key);
/* It opens the heights whose time is below this.  A later one can have a batch of the following day. */
uint64_t dsdn_reading_key_horizon_ms(const struct dsdn_reading_key *key);
/* Writes a day as 2027-01-02, and returns `date`. */
const char *dsdn_reading_date(uint32_t day, char date[DSDN_READING_DATE]);

/* The text is one line.  USAGE says what is wrong with it, and does not repeat it. */
int dsdn_reading_key_parse(const char *text, size_t len, const struct dsdn_reading_key **key,
                           struct dsdn_error *error);
void dsdn_reading_key_format(const struct dsdn_reading_key *key, char text[DSDN_READING_KEY_TEXT]);

/* Names the key that opens a genesis from now on.  nullptr: none. */
void dsdn_reading_key_use(const struct dsdn_reading_key *key);

/* ---- key files (reading_key_file.c, which the browser does without) ---- */

/* Draws the master key of a ledger that begins at this time. */
int dsdn_reading_key_draw(uint64_t genesis_ms, const struct dsdn_reading_key **key, struct dsdn_error *error);
int dsdn_reading_key_load(const char *path, const struct dsdn_reading_key **key, struct dsdn_error *error);
/* Loads a key, and uses it.  Without a path, no key is in use afterwards. */
int dsdn_reading_key_use_file(const char *path, struct dsdn_error *error);
/* Writes a file for its owner only.  EXISTS: it is there already. */
int dsdn_reading_key_write(const char *path, const struct dsdn_reading_key *key, struct dsdn_error *error);

/* ---- the genesis ---- */

/* Makes the private form of a ledger's genesis, already opened with `key`. */
int dsdn_genesis_seal(struct dsdn_genesis *genesis, const struct dsdn_ev_genesis_declared *plain,
                      const struct dsdn_reading_key *key, struct dsdn_error *error);

/* Says whether the key in use is what this genesis needs.  INCOMPLETE: the ledger is private, and there is no
 * key, or that of another ledger.  USAGE: there is a key, and the log is public. */
int dsdn_reading_key_check(const struct dsdn_genesis *genesis, struct dsdn_error *error);

/* ---- batches ---- */

/* Whether the blob is a plain batch, with or without a certificate. */
bool dsdn_blob_is_batch(struct dsdn_view blob);

/* Appends the blob of a batch.  The same batch always gives the same bytes.  The genesis is private and
 * opened.  INCOMPLETE: its key ends before the batch's day. */
int dsdn_batch_seal(const struct dsdn_genesis *genesis, struct dsdn_view batch, struct dsdn_buffer *out,
                    struct dsdn_error *error);

/* Gives a height as the rules see it.  That of a public log is unchanged.  In that of a private ledger:
 *
 * - A sealed batch that counts becomes the plain one, with the blob's index and commitment.
 * - A plain batch becomes a blob that cannot be read.
 * - Everything else stays, such as forced transactions.  A sealed blob that does not open is no batch.
 *
 * All keys that cover the height give the same result, in a time that is linear in the height's bytes.
 * *plain may be the same as *height.  It points into *height's memory, and into `room`, which is overwritten.
 * INCOMPLETE: there is no key, or the height is beyond its horizon.  Nothing else about a height can fail. */
int dsdn_height_open(const struct dsdn_genesis *genesis, const struct dsdn_da_height *height,
                     struct dsdn_buffer *room, struct dsdn_da_height *plain, struct dsdn_error *error);

#endif
