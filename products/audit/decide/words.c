#include "products/audit/decide/words.h"

#include "products/audit/decide/verdict.h"
#include "log/text/plural.h"
#include "views/catalogues.h"

#include <stdio.h>
#include <time.h>

const char *hex_words(const uint8_t hash[32], char out[65])
{
    dsdn_hex_encode(hash, 32, out);
    return out;
}

const char *verdict_date(uint64_t time_ms, char out[VERDICT_DATE_CAP])
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm t;
    if (!gmtime_r(&seconds, &t) || snprintf(out, VERDICT_DATE_CAP, "%04d-%02d-%02d %02d:%02d UTC", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday,
                                            t.tm_hour, t.tm_min) >= (int)VERDICT_DATE_CAP)
        (void)snprintf(out, VERDICT_DATE_CAP, "an invalid date");
    return out;
}

const char *unproven_words(const struct da_facts *da, char out[UNPROVEN_WORDS_CAP])
{
    const struct unproven *u = &da->unproven;
    (void)snprintf(out, UNPROVEN_WORDS_CAP, "%s from batch %llu on %s: %s", COUNTED(u->cnt, "batch", "batches"), (unsigned long long)u->from,
                   u->is_read ? "checked by signature only" : "left out (--require authorised reads them)", da->gap);
    return out;
}

void verdict_write(char out[VERDICT_MAX], int rc, const struct dsdn_error *failure, const char *good)
{
    static const char *const means[] = {
        [2] = "NOT CHECKED",
        [3] = "FAILED: false",
        [4] = "FAILED: damaged",
        [5] = "INTERRUPTED",
        [6] = "INCOMPLETE: no problem was found, but not everything was checked"};
    char why[1024];
    int class = dsdn_error_exit(rc);
    if (!rc) {
        snprintf(out, VERDICT_MAX, "%s", good);
        return;
    }
    dsdn_error_format(failure, why, sizeof why);
    const char *same = class == 5 ? "INTERRUPTED: " : "INCOMPLETE: "; /* a code that repeats the verdict */
    const char *unless = "";
    for (const struct catalogue_entry *entry = catalogues; entry->catalogue; entry++)
        if (entry->module && rc == DSDN_E_ROOT) unless = "; the likely cause is the module: check that --catalogue has the sequencer's rules";
    snprintf(out, VERDICT_MAX, "%s: %.900s%s", class >= 2 && class <= 6 ? means[class] : "NOT CHECKED",
             strncmp(why, same, strlen(same)) == 0 ? why + strlen(same) : why, unless);
}

/* The sentence must not begin with "valid" while a change is not acknowledged. */
static void write_with_changes(char out[VERDICT_MAX], const struct dsdn_error *log, const char *good, const struct dsdn_error *unacknowledged)
{
    char about_log[VERDICT_MAX];
    verdict_write(unacknowledged->code ? about_log : out, log->code, log, good);
    if (!unacknowledged->code) return;
    if (log->code)
        (void)snprintf(out, VERDICT_MAX, "%.3300s; also, %s", about_log, unacknowledged->message);
    else
        (void)snprintf(out, VERDICT_MAX, "RULES CHANGED: %s; apart from that, %.3300s", unacknowledged->message, about_log);
}

void verdict_sentence(char out[VERDICT_MAX], const struct dsdn_error *log, const char *good, const struct dsdn_error *unacknowledged,
                      const struct conduct *conduct, const struct known *known)
{
    const struct dsdn_error status = verdict_status(log, unacknowledged, conduct, known);
    char about_log[VERDICT_MAX], deed[512];
    write_with_changes(about_log, log, good, unacknowledged);
    dsdn_error_format(&status, deed, sizeof deed);
    if (status.code == DSDN_E_MISCONDUCT)
        (void)snprintf(out, VERDICT_MAX, "%.3400s; MISCONDUCT: %s", about_log, status.message);
    else if (status.code != (log->code ? log->code : unacknowledged->code))
        (void)snprintf(out, VERDICT_MAX, "FAILED: %s: %s; apart from that, %.3400s",
                       status.code == DSDN_E_INVARIANT ? "breach" : "misconduct", deed, about_log);
    else if (!log->code && conduct->cnt && !conduct_worst(conduct, known))
        (void)snprintf(out, VERDICT_MAX, "%.3400s; %s of misconduct", about_log, COUNTED(conduct->cnt, "acknowledged case", "acknowledged cases"));
    else
        memcpy(out, about_log, strlen(about_log) + 1);
}

void verdict_line(struct dsdn_text *t, int rc, const struct dsdn_error *failure, const char *good)
{
    char text[VERDICT_MAX];
    verdict_write(text, rc, failure, good);
    dsdn_text_format(t, "%-13s %s\n", "verdict:", text);
}

void verdict_member(struct dsdn_text *t, int rc, const struct dsdn_error *failure, const char *good)
{
    char text[VERDICT_MAX];
    verdict_write(text, rc, failure, good);
    dsdn_text_member_string(t, "verdict", text);
}
