/* chain.c: the secrets of the days, and a key as text:
 *
 *     dsdn-reading-key-1 FIRST-DATE LAST-DATE SECRET CHECK
 *
 * CHECK is the start of the commitment, so that no key is derived from a damaged or edited one. */
#include "log/privacy/chain.h"

#include "log/fork_choice.h"
#include "log/hash.h"
#include "log/text/date.h"
#include "log/typed.h"

#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define FORMAT "dsdn-reading-key-1"

enum { CHECK_LEN = 4, DAY_MAX = 2932896 /* 9999-12-31 */ };

static _Atomic(const struct dsdn_reading_key *) newest, in_use;

/* ---- keys ---- */

static const uint8_t *last_secret(const struct dsdn_reading_key *key)
{
    return key->secrets[key->days.last - key->days.first];
}

/* A host that is opened again and again in one process loads the same key each time. */
static const struct dsdn_reading_key *find(struct dsdn_reading_days days, const uint8_t secret[32])
{
    const struct dsdn_reading_key *key = atomic_load(&newest);
    for (; key; key = key->older)
        if (key->days.first == days.first && key->days.last == days.last &&
            dsdn_equal32(last_secret(key), secret))
            break;
    return key;
}

static struct dsdn_reading_key *derive(struct dsdn_reading_days days, const uint8_t secret[32],
                                       struct dsdn_error *error)
{
    if (days.last < days.first || days.last - days.first >= DSDN_READING_DAYS || days.last > DAY_MAX) {
        dsdn_fail(error, DSDN_E_USAGE, "a reading key must cover 1 to %d days, before the year 10000",
                  DSDN_READING_DAYS);
        return nullptr;
    }
    const size_t cnt = (size_t)(days.last - days.first) + 1;
    struct dsdn_reading_key *key = malloc(sizeof *key + cnt * sizeof *key->secrets);
    if (!key) {
        dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a reading key of %zu days", cnt);
        return nullptr;
    }
    key->days = days;
    memcpy(key->secrets[cnt - 1], secret, 32);
    for (size_t i = cnt - 1; i; i--)
        dsdn_tagged("dsdn/reading-key/1", key->secrets[i], 32, key->secrets[i - 1]);

    uint8_t first[32 + sizeof days.first];
    memcpy(first, key->secrets[0], 32);
    dsdn_store32(first + 32, days.first);
    dsdn_tagged("dsdn/reading-genesis/1", first, sizeof first, key->genesis_cipher);
    dsdn_tagged("dsdn/reading-commitment/1", first, sizeof first, key->commitment);
    sodium_memzero(first, sizeof first);
    return key;
}

/* check may be nullptr. */
static int make(struct dsdn_reading_days days, const uint8_t secret[32], const uint8_t *check,
                const struct dsdn_reading_key **key, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn_reading_key *known = find(days, secret);
    struct dsdn_reading_key *made = known ? nullptr : derive(days, secret, &why);
    if (!known && !made) return dsdn_fail(error, why.code, "%s", why.message);
    if (check && memcmp((known ? known : made)->commitment, check, CHECK_LEN) != 0) {
        free(made);
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the reading key is damaged, or its dates were edited; copy it again");
    }
    *key = known ? known : made;
    if (known) return DSDN_OK;
    const struct dsdn_reading_key *older = atomic_load(&newest);
    do made->older = older;
    while (!atomic_compare_exchange_weak(&newest, &older, made));
    return DSDN_OK;
}

int dsdn_reading_key_make(struct dsdn_reading_days days, const uint8_t secret[32],
                          const struct dsdn_reading_key **key, struct dsdn_error *error)
{
    return make(days, secret, nullptr, key, error);
}

int dsdn_reading_key_until(const struct dsdn_reading_key *from, uint32_t last_day,
                           const struct dsdn_reading_key **key, struct dsdn_error *error)
{
    char date[DSDN_READING_DATE];
    if (last_day < from->days.first)
        return dsdn_fail(error, DSDN_E_USAGE, "the ledger begins on %s, so a key cannot end before that day",
                         dsdn_reading_date(from->days.first, date));
    if (last_day > from->days.last)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "this key ends on %s, and gives no later one; derive it from the master key",
                         dsdn_reading_date(from->days.last, date));
    return make((struct dsdn_reading_days){from->days.first, last_day},
                from->secrets[last_day - from->days.first], nullptr, key, error);
}

struct dsdn_reading_days dsdn_reading_key_days(const struct dsdn_reading_key *key)
{
    return key->days;
}

uint64_t dsdn_reading_key_end_ms(const struct dsdn_reading_key *key)
{
    return (key->days.last + UINT64_C(1)) * DSDN_DAY_MS;
}

uint64_t dsdn_reading_key_horizon_ms(const struct dsdn_reading_key *key)
{
    return dsdn_reading_key_end_ms(key) - DSDN_CLOCK_SLACK_MS;
}

void dsdn_reading_key_use(const struct dsdn_reading_key *key)
{
    atomic_store(&in_use, key);
}

const struct dsdn_reading_key *dsdn_reading_key_in_use(void)
{
    return atomic_load(&in_use);
}

/* ---- text ---- */

const char *dsdn_reading_date(uint32_t day, char date[DSDN_READING_DATE])
{
    const time_t seconds = (time_t)(day < DAY_MAX ? day : DAY_MAX) * (time_t)(DSDN_DAY_MS / 1000);
    struct tm parts;
    if (!gmtime_r(&seconds, &parts) || !strftime(date, DSDN_READING_DATE, "%Y-%m-%d", &parts)) date[0] = 0;
    return date;
}

void dsdn_reading_key_format(const struct dsdn_reading_key *key, char text[DSDN_READING_KEY_TEXT])
{
    char first[DSDN_READING_DATE];
    char last[DSDN_READING_DATE];
    char secret[2 * 32 + 1];
    char check[2 * CHECK_LEN + 1];
    dsdn_hex_encode(last_secret(key), 32, secret);
    dsdn_hex_encode(key->commitment, CHECK_LEN, check);
    (void)snprintf(text, DSDN_READING_KEY_TEXT, FORMAT " %s %s %s %s\n",
                   dsdn_reading_date(key->days.first, first), dsdn_reading_date(key->days.last, last), secret,
                   check);
    sodium_memzero(secret, sizeof secret);
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

/* Any white space parts words, since a mail program may have broken the line. */
static struct dsdn_view next_word(const char **at, const char *end)
{
    while (*at < end && is_blank(**at)) ++*at;
    const char *start = *at;
    while (*at < end && !is_blank(**at)) ++*at;
    return (struct dsdn_view){(const uint8_t *)start, (size_t)(*at - start)};
}

static bool read_day(struct dsdn_view word, uint32_t *day)
{
    char date[DSDN_READING_DATE] = {};
    uint64_t ms = 0;
    if (word.len != sizeof date - 1) return false;
    memcpy(date, word.bytes, word.len);
    const bool is_date = text_date_ms(date, &ms);
    *day = (uint32_t)(ms / DSDN_DAY_MS);
    return is_date;
}

static bool read_hex(struct dsdn_view word, uint8_t *out, size_t len)
{
    return !dsdn_typed_hex("", (const char *)word.bytes, word.len, out, len, nullptr);
}

int dsdn_reading_key_parse(const char *text, size_t len, const struct dsdn_reading_key **key,
                           struct dsdn_error *error)
{
    dsdn_typed_value(&text, &len);
    const char *end = text + len;
    const struct dsdn_view format = next_word(&text, end);
    if (format.len != strlen(FORMAT) || strncasecmp((const char *)format.bytes, FORMAT, format.len) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "this is not a reading key, which begins with `" FORMAT "`");
    struct dsdn_reading_days days;
    uint8_t secret[32];
    uint8_t check[CHECK_LEN];
    const bool whole = read_day(next_word(&text, end), &days.first) &&
                       read_day(next_word(&text, end), &days.last) &&
                       read_hex(next_word(&text, end), secret, sizeof secret) &&
                       read_hex(next_word(&text, end), check, sizeof check) && !next_word(&text, end).len;
    const int rc = whole ? make(days, secret, check, key, error)
                         : dsdn_fail(error, DSDN_E_USAGE,
                                     "the reading key is damaged: `" FORMAT
                                     "` needs two dates, 64 hex digits and 8 more; copy it again");
    sodium_memzero(secret, sizeof secret);
    return rc;
}
