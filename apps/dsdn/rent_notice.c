/* rent_notice.c: tells the owner when files will be deleted, or were. */
#include "client/rent.h"

#include "apps/dsdn/language.h"

#include "roles/storage/queries.h"
#include "sinks/files/output.h"

#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

static const char DISMISSED[] = "rent-dismissed"; /* in the home: the time of the loss that the user has acknowledged */

static struct dsdn_rent_outlook outlook_of(const struct agent *a, const uint8_t owner[32])
{
    const struct dsdn_rent_view view = rent_view(a, owner);
    return dsdn_rent_outlook(&view);
}

static bool loss_pending(const struct agent *a, const struct dsdn_rent_outlook *outlook)
{
    char path[PATH_MAX], line[32] = "";
    FILE *f = outlook->lost_cnt && options_home(a->options, DISMISSED, path, sizeof path) ? fopen(path, "re") : NULL;
    bool dismissed = f && fgets(line, sizeof line, f) && strtoull(line, NULL, 10) == outlook->lost_ms;
    if (f) fclose(f);
    return outlook->lost_cnt && !dismissed;
}

bool rent_loss_pending(const struct agent *a)
{
    const struct dsdn_rent_outlook outlook = outlook_of(a, a->key.public_key);
    return loss_pending(a, &outlook);
}

int rent_dismiss_loss(const struct agent *a, struct dsdn_error *error)
{
    const struct dsdn_rent_outlook outlook = outlook_of(a, a->key.public_key);
    char path[PATH_MAX], line[32];
    if (!outlook.lost_cnt) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no file was lost, so there is no notice to dismiss");
    if (!options_home(a->options, DISMISSED, path, sizeof path)) return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    int len = snprintf(line, sizeof line, "%" PRIu64 "\n", outlook.lost_ms);
    return dsdn_io_write_file(&dsdn_io_system, path, line, (size_t)len, error);
}

void rent_warn(const struct agent *a)
{
    static bool told_loss, told_date; /* `dsdn run` opens several agents */
    const struct dsdn_rent_outlook outlook = outlook_of(a, a->key.public_key);
    char date[RENT_DATE_LEN];
    fflush(stdout); /* the warning comes last */
    if (!told_loss && loss_pending(a, &outlook)) {
        told_loss = true;
        fprintf(stderr,
                spoken("warning: the rent ran out on %s; files deleted: %u.  `dsdn list --long` shows them, `dsdn rent dismiss` ends this notice"),
                rent_date(outlook.lost_ms, date), outlook.lost_cnt);
        fputc('\n', stderr);
    }
    if (!told_date && outlook.warn) {
        told_date = true;
        fprintf(stderr, spoken("warning: all files are deleted on %s unless rent is paid: `dsdn rent renew`"),
                rent_date(outlook.deletion_ms, date));
        fputc('\n', stderr);
    }
}

void rent_tell_deletion_date(const struct agent *a)
{
    const struct dsdn_rent_outlook outlook = outlook_of(a, a->key.public_key);
    char date[RENT_DATE_LEN];
    if (a->options->quiet || outlook.deletion_ms == UINT64_MAX || outlook.warn) return; /* the warning has the date */
    fprintf(stderr, spoken("paid until %s; then all files are deleted.  Rent is renewed only by `dsdn rent renew`, which a timer can run"),
            rent_date(outlook.deletion_ms, date));
    fputc('\n', stderr);
}

int rent_check_object(const struct agent *a, uint32_t row, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    char date[RENT_DATE_LEN];
    if (row == DSDN_NO_ROW || dsdn_object_at(s, row)->deleted || !dsdn_object_gone(s, dsdn_object_at(s, row))) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "it was deleted because the rent ran out, most recently on %s; paying does not restore it",
                     rent_date(dsdn_rent_ended(s, dsdn_object_at(s, row)->owner), date));
}

int rent_check_days(const struct agent *a, struct dsdn_error *error)
{
    uint8_t owner[32];
    char date[RENT_DATE_LEN];
    uint64_t days = a->options->min_days;
    int rc = agent_owner(a, owner, error);
    if (rc || !days) return rc;
    const struct dsdn_rent_outlook outlook = outlook_of(a, owner);
    if (dsdn_equal32(owner, a->key.public_key) && loss_pending(a, &outlook))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the rent ran out on %s, and files were deleted", rent_date(outlook.lost_ms, date));
    if (outlook.deletion_ms >= rent_now(a) + days * DSDN_DAY_MS) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the rent runs out on %s, which is less than --min-days %" PRIu64 " from now",
                     rent_date(outlook.deletion_ms, date), days);
}

int rent_write_metrics(const struct agent *a, const uint8_t owner[32], const char *path, struct dsdn_error *error)
{
    const struct dsdn_rent_outlook outlook = outlook_of(a, owner);
    char hex[65], deletion[24] = "+Inf", text[1024];
    bool dismissed = dsdn_equal32(owner, a->key.public_key) && !loss_pending(a, &outlook);
    dsdn_hex_encode(owner, 32, hex);
    if (outlook.deletion_ms != UINT64_MAX) snprintf(deletion, sizeof deletion, "%" PRIu64, outlook.deletion_ms / 1000);
    int len = snprintf(text, sizeof text,
                       "# HELP dsdn_rent_deletion_timestamp_seconds When the rent runs out and all files are deleted.\n"
                       "# TYPE dsdn_rent_deletion_timestamp_seconds gauge\n"
                       "dsdn_rent_deletion_timestamp_seconds{owner=\"%s\"} %s\n"
                       "# HELP dsdn_rent_expired_files Files that were deleted because the rent ran out.\n"
                       "# TYPE dsdn_rent_expired_files gauge\n"
                       "dsdn_rent_expired_files{owner=\"%s\"} %u\n",
                       hex, deletion, hex, dismissed ? 0 : outlook.lost_cnt);
    return dsdn_output_write_file(path, text, (size_t)len, error);
}
