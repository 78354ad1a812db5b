#include "products/ledger/service/ledger_reading_key.h"

#include "log/reading_key.h"
#include "net/service.h"
#include "products/ledger/service/ledger.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>

enum { PROMISING_MS = 3'600'000, SIGNING_MS = 600'000 }; /* before the key's end */
static constexpr uint64_t WARNING_MS = 60 * DSDN_DAY_MS;

static const struct dsdn_reading_key *key_of(const struct ledger *l)
{
    return l->seq.genesis.reading_key;
}

static const char *last_date(const struct ledger *l, char date[DSDN_READING_DATE])
{
    return dsdn_reading_date(dsdn_reading_key_days(key_of(l)).last, date);
}

/* A batch takes its time from the clock, the newest block or the last batch, so the latest of them counts. */
static uint64_t now_ms(const struct ledger *l)
{
    const uint64_t block_ms = l->seq.host.log.newest.time_ms;
    const uint64_t batch_ms = dsdn_head(host_state(&l->seq.host))->time_ms;
    const uint64_t log_ms = block_ms > batch_ms ? block_ms : batch_ms;
    const uint64_t clock_ms = clock_time();
    return clock_ms > log_ms ? clock_ms : log_ms;
}

static uint64_t left_ms(const struct ledger *l)
{
    if (!key_of(l)) return UINT64_MAX;
    if (l->seq.host.follower.is_past_key) return 0;
    const uint64_t end = dsdn_reading_key_end_ms(key_of(l));
    const uint64_t now = now_ms(l);
    return end > now ? end - now : 0;
}

static bool is_readable_by_others(const char *path)
{
    struct stat status;
    return !dsdn_service_credential(path) && stat(path, &status) == 0 && S_ISREG(status.st_mode) &&
           (status.st_mode & (S_IRWXG | S_IRWXO));
}

int ledger_reading_key_open(const struct ledger *l, struct dsdn_error *error)
{
    const char *path = l->seq.options->host.reading_key;
    char last[DSDN_READING_DATE];
    char latest[DSDN_READING_DATE];
    if (!key_of(l)) return DSDN_OK;
    if (is_readable_by_others(path))
        return dsdn_fail_at(error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
                            "the reading key is readable by other users; run chmod 600 on it");
    const uint32_t latest_day = (uint32_t)(now_ms(l) / DSDN_DAY_MS) + DSDN_HOST_KEY_DAYS;
    if (dsdn_reading_key_days(key_of(l)).last <= latest_day) return DSDN_OK;
    return dsdn_fail_at(
        error, DSDN_E_USAGE, path, DSDN_NO_OFFSET,
        "this reading key lasts until %s, but a host may hold one for at most %d days. Derive one "
        "with `dsdn reading-key FILE --until %s -o FILE`, and move this one off the host",
        last_date(l, last), DSDN_HOST_KEY_DAYS, dsdn_reading_date(latest_day, latest));
}

void ledger_reading_key_turn(struct ledger *l)
{
    char last[DSDN_READING_DATE];
    if (left_ms(l) > WARNING_MS || !ledger_reading_key_signs(l)) return;
    const uint64_t today = now_ms(l) / DSDN_DAY_MS;
    if (today == l->reading_key.warned_day) return;
    l->reading_key.warned_day = today;
    dsdn_line(
        l->seq.lines, DSDN_WARN, "sequencer",
        "the reading key ends on %s, and this host stops working then. To do: " LEDGER_READING_KEY_ADVICE,
        last_date(l, last));
}

int ledger_reading_key_check(const struct ledger *l, struct dsdn_error *error)
{
    char last[DSDN_READING_DATE];
    if (left_ms(l) > PROMISING_MS) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "the reading key's last day is %s, and it has less than an hour left; pass a later --reading-key",
        last_date(l, last));
}

bool ledger_reading_key_signs(const struct ledger *l)
{
    return left_ms(l) > SIGNING_MS;
}

bool ledger_reading_key_seals(const struct ledger *l, uint64_t time_ms)
{
    if (!key_of(l)) return true;
    return time_ms / DSDN_DAY_MS >= dsdn_reading_key_days(key_of(l)).first &&
           time_ms < dsdn_reading_key_end_ms(key_of(l));
}

void ledger_reading_key_health(const struct ledger *l, struct health *health)
{
    char last[DSDN_READING_DATE];
    if (ledger_reading_key_signs(l)) return;
    health_because(health, "READING_KEY", LEDGER_READING_KEY_ADVICE,
                   "the reading key has run out: its last day is %s", last_date(l, last));
}

void ledger_reading_key_status(const struct ledger *l, struct dsdn_text *t)
{
    char last[DSDN_READING_DATE];
    if (!key_of(l)) return;
    const uint64_t left = left_ms(l);
    dsdn_text_key(t, "reading_key");
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "state", left > WARNING_MS ? "VALID" : left > SIGNING_MS ? "ENDING" : "ENDED");
    dsdn_text_member_string(t, "until", last_date(l, last));
    dsdn_text_member_u64(t, "days_left", left / DSDN_DAY_MS);
    dsdn_text_close(t, '}');
}

/* On a public ledger it is infinite, so that one set of alerts and dashboards fits every ledger. */
void ledger_reading_key_metrics(const struct ledger *l, struct dsdn_text *t)
{
    char seconds[sizeof "18446744073709551615"] = "+Inf";
    if (key_of(l)) (void)snprintf(seconds, sizeof seconds, "%" PRIu64, left_ms(l) / 1000);
    dsdn_text_format(t,
                     "# TYPE dsdn_ledger_reading_key_seconds gauge\n"
                     "# HELP dsdn_ledger_reading_key_seconds Time until the end of this host's reading key\n"
                     "dsdn_ledger_reading_key_seconds %s\n",
                     seconds);
}
