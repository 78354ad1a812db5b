#include "products/storage/buckets/features.h"

#include "roles/duties/tier.h"
#include "roles/storage/stripe.h"
#include "products/storage/buckets/bytes.h"
#include "products/storage/files/format/format.h"

#include <stdlib.h>
#include <strings.h>

enum { TIER_UNIT = 16 }; /* the tier shares a byte with the state of versioning */

static const char DIGITS[] = "0123456789";

static const char *lock_fault(const struct bucket_lock_rule *lock)
{
    if (lock->mode > BUCKET_LOCK_COMPLIANCE) return "the lock mode is unknown";
    if (!lock->mode) return lock->days || lock->years ? "a default retention needs a lock mode" : NULL;
    if (!lock->enabled) return "a default retention needs object lock";
    if (!lock->days == !lock->years) return "a default retention has either days or years";
    if (lock->years > BUCKET_LOCK_YEARS_MAX || lock->days > BUCKET_LOCK_YEARS_MAX * BUCKET_YEAR_DAYS)
        return "a default retention is at most 100 years";
    return NULL;
}

const char *bucket_features_fault(const struct bucket_features *f)
{
    if (!f->erasure.data != !f->erasure.parity || f->erasure.data + f->erasure.parity > DSDN_STRIPE_MAX)
        return "an erasure code needs data and parity pieces, and at most 16 in all";
    if (f->volume_size &&
        (f->volume_size < BUCKET_VOLUME_SIZE_MIN || f->volume_size > bucket_volume_size_max(f->erasure)))
        return "a volume has 64 MiB to 4 GiB, or up to 4 GiB for each data piece of an erasure code";
    if (f->versioning > BUCKET_VERSIONING_SUSPENDED) return "the state of versioning is unknown";
    if (f->tier >= TIER_END) return "the tier is unknown";
    if (f->lock.enabled && f->versioning != BUCKET_VERSIONING_ON) return "object lock needs versioning";
    return lock_fault(&f->lock);
}

void bucket_features_encode(const struct bucket_features *f, uint8_t out[BUCKET_FEATURES_LEN])
{
    bytes_put_number(&out, f->erasure.data, 1);
    bytes_put_number(&out, f->erasure.parity, 1);
    bytes_put_number(&out, f->volume_size, 8);
    bytes_put_number(&out, f->versioning + (uint64_t)TIER_UNIT * f->tier, 1);
    bytes_put_number(&out, f->lock.enabled, 1);
    bytes_put_number(&out, f->lock.mode, 1);
    bytes_put_number(&out, f->lock.days, 2);
    bytes_put_number(&out, f->lock.years, 2);
}

bool bucket_features_decode(const uint8_t bytes[BUCKET_FEATURES_LEN], struct bucket_features *f)
{
    struct bytes_in in = {bytes, bytes + BUCKET_FEATURES_LEN, false};
    f->erasure.data = (uint8_t)bytes_get_number(&in, 1);
    f->erasure.parity = (uint8_t)bytes_get_number(&in, 1);
    f->volume_size = bytes_get_number(&in, 8);
    uint8_t shared = (uint8_t)bytes_get_number(&in, 1);
    f->versioning = shared % TIER_UNIT;
    f->tier = shared / TIER_UNIT;
    uint64_t enabled = bytes_get_number(&in, 1);
    f->lock.enabled = enabled;
    f->lock.mode = (uint8_t)bytes_get_number(&in, 1);
    f->lock.days = (uint16_t)bytes_get_number(&in, 2);
    f->lock.years = (uint16_t)bytes_get_number(&in, 2);
    return enabled <= 1 && !bucket_features_fault(f);
}

int bucket_erasure_parse(const char *text, struct bucket_erasure *erasure, struct dsdn_error *error)
{
    size_t first = strspn(text, DIGITS), second = text[first] == '+' ? strspn(text + first + 1, DIGITS) : 0;
    if (!first || !second || text[first + 1 + second])
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--erasure takes the numbers of data and parity pieces, such as 8+4");
    unsigned long data = strtoul(text, NULL, 10), parity = strtoul(text + first + 1, NULL, 10);
    *erasure = (struct bucket_erasure){(uint8_t)data, (uint8_t)parity};
    return dsdn_file_erasure_check(data, parity, error);
}

int bucket_volume_size_parse(const char *text, uint64_t *size, struct dsdn_error *error)
{
    static const struct {
        const char *name;
        unsigned shift;
    } units[] = {{"", 20}, {"M", 20}, {"MB", 20}, {"MiB", 20}, {"G", 30}, {"GB", 30}, {"GiB", 30}};
    const char *unit = text + strspn(text, DIGITS);
    uint64_t number = unit > text ? strtoull(text, NULL, 10) : 0;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (strcasecmp(unit + (*unit == ' '), units[i].name) != 0 || number > UINT16_MAX) continue;
        *size = number << units[i].shift;
        if (*size >= BUCKET_VOLUME_SIZE_MIN) return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_USAGE,
                     "--volume-size takes a size from 64MiB to 4GiB, or K times that with --erasure K+M");
}
