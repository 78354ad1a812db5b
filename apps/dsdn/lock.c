/* lock.c: `lock`. */
#include "apps/dsdn/lock.h"

#include "apps/cli/confirm.h"
#include "client/folders/address.h"
#include "client/lock.h"

static uint64_t agreed;

static bool confirm(void *self, const struct dsdn_price *price)
{
    return !price->lock_ms || price->amount <= agreed || cli_confirm(session_report(self), NULL) == DSDN_OK;
}

void lock_agreed(uint64_t units)
{
    agreed = units;
}

void warn_of_minutes(const char *option, const char *duration)
{
    if (duration && strcmp(duration + strspn(duration, "0123456789"), "m") == 0)
        answer_warn(spoken("warning: in %s %s, m means minutes; a month is 30d"), option, duration);
}

void lock_asks(struct session *s)
{
    if (!s->options->yes && cli_can_ask()) s->client->options.confirm = confirm;
}

static int fail_bucket(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE,
                     "this lock is for single files; see `dsdn backup --lock` and `dsdn bucket snapshot create --lock`");
}

int lock_refuse_bucket(const struct options *o, struct dsdn_error *error)
{
    return o->lock ? fail_bucket(error) : DSDN_OK;
}

static int lock(struct session *s, const struct dsdn_lock_options *what, struct dsdn_error *error)
{
    struct dsdn_lock_info info = {.struct_size = sizeof info};
    char date[REPORT_DATE_LEN];
    lock_asks(s);
    int rc = client_lock_file(s->client, what, s->options->dry_run, &info, error);
    if (rc) return rc;
    say_line(s->options->dry_run ? spoken("would be locked until %s") : spoken("locked until %s"),
             report_date(spoken, info.locked_ms, date));
    client_describe_lock(answer_details(), &info);
    session_note_file(s, info.object);
    return DSDN_OK;
}

static int command_lock(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct dsdn_lock_options what = {.struct_size = sizeof what, .file = arguments->items[0]};
    struct session s;
    int rc = folder_is_address(what.file) ? fail_bucket(error)
                                          : client_lock_parse(arguments->items[1], &what.seconds, error);
    if (rc) return rc;
    rc = session_open(&s, options, error);
    return session_close(&s, rc ? rc : lock(&s, &what, error));
}

const struct cli_command lock_command = {
    .name = "lock",
    .least = 2,
    .most = 2,
    .usage = "lock OBJECT DURATION",
    .doc = "Prepays a file's rent and locks it for DURATION from now, such as 90d or 7y, or extends its "
           "lock.  Until then nobody can delete\n"
           "the file, even with your key.  This cannot be undone.  It shows the price, and asks first on a "
           "terminal.",
    .options = {yes_option, dry_run_option, gas_price_option, NETWORK_OPTIONS},
    .run = command_lock,
};
