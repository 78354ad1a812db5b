#include "products/storage/buckets/pins.h"

#include "products/storage/buckets/private.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define KEY_PREFIX "\377s" PIN_PREFIX

_Static_assert(BUCKET_INTERNAL == 0xff && BUCKET_SNAPSHOTS == 's', "KEY_PREFIX spells these out");

enum { TIME_DIGITS = 10, RANDOM_DIGITS = 8 };

/* False: a user has given a snapshot a similar name. */
static bool read_name(const char *name, uint64_t *until_ms)
{
    const char *time = name + strlen(PIN_PREFIX), *rest = time + strspn(time, "0123456789");
    if (rest - time != TIME_DIGITS || *rest++ != '.') return false;
    *until_ms = strtoull(time, NULL, 10) * 1000;
    return strspn(rest, "0123456789abcdef") == RANDOM_DIGITS && !rest[RANDOM_DIGITS];
}

typedef int pin_fn(void *self, const struct bucket_snapshot *pin, uint64_t until_ms,
                   struct dsdn_error *error);

/* A bucket has few pins, so after AGAIN this starts from the first again. */
static int each_pin(struct bucket *b, const struct bucket_commit *commit, pin_fn *each, void *self,
                    struct dsdn_error *error)
{
    const struct dsdn_view prefix = bucket_key_of(KEY_PREFIX);
    int rc = commit ? DSDN_OK : bucket_follow(b, error);
    if (!commit) commit = &b->commit;
    if (rc || !commit->run_cnt) return rc;
    const struct run_source source = bucket_source(b);
    struct run_cursor *cursor = run_cursor_new(&source, commit->runs, commit->run_cnt);
    if (!cursor) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the pins of a bucket");
    run_cursor_seek(cursor, prefix);
    for (struct dsdn_view key, value; !(rc = run_cursor_peek(cursor, &key, &value, error));) {
        struct bucket_snapshot pin;
        uint64_t until_ms;
        if (key.len < prefix.len || memcmp(key.bytes, prefix.bytes, prefix.len) != 0) break;
        if (value.bytes[0] != BUCKET_DELETED && !history_read_snapshot(key, value, &pin, NULL) &&
            !pin.locked_ms && read_name(pin.name, &until_ms) && (rc = each(self, &pin, until_ms, error)))
            break;
        run_cursor_skip(cursor);
    }
    run_cursor_free(cursor);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

struct reading {
    struct bucket_pins *pins;
    uint64_t now_ms;
};

static int note_pin(void *self, const struct bucket_snapshot *pin, uint64_t until_ms,
                    struct dsdn_error *error)
{
    const struct reading *r = self;
    struct bucket_pins *pins = r->pins;
    (void)error;
    if (until_ms <= r->now_ms) return DSDN_OK;
    pins->oldest_ms = pins->cnt++ ? MIN(pins->oldest_ms, pin->commit.time_ms) : pin->commit.time_ms;
    return DSDN_OK;
}

int bucket_pins_read(struct bucket *b, const struct bucket_commit *commit, struct bucket_pins *pins,
                     struct dsdn_error *error)
{
    *pins = (struct bucket_pins){.cnt = 0};
    return each_pin(b, commit, note_pin, &(struct reading){pins, space_log(b->space).time_ms}, error);
}

int bucket_pin(struct bucket *b, uint64_t until_ms, char name[BUCKET_SNAPSHOT_NAME_MAX + 1], uint64_t *serial,
               struct dsdn_error *error)
{
    (void)snprintf(name, BUCKET_SNAPSHOT_NAME_MAX + 1, PIN_PREFIX "%0*" PRIu64 ".%0*x", TIME_DIGITS,
                   MIN(until_ms / 1000, UINT64_C(9999999999)), RANDOM_DIGITS, randombytes_random());
    return bucket_snapshot_create(b, name, serial, error);
}

struct removal {
    struct bucket *bucket;
    uint64_t time_ms;
    uint32_t *cnt;
};

static int remove_pin(void *self, const struct bucket_snapshot *pin, uint64_t until_ms,
                      struct dsdn_error *error)
{
    const struct removal *r = self;
    if (until_ms > r->time_ms) return DSDN_OK;
    int rc = bucket_snapshot_delete(r->bucket, pin->name, NULL, error);
    *r->cnt += !rc;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc; /* the spool has its deletion already */
}

int bucket_unpin(struct bucket *b, uint64_t time_ms, uint32_t *cnt, struct dsdn_error *error)
{
    return each_pin(b, NULL, remove_pin, &(struct removal){b, time_ms, cnt}, error);
}
