/* reading_key.c: `dsdn reading-key`, which derives a private ledger's key that ends earlier. */
#include "apps/dsdn/answer.h"
#include "apps/dsdn/options.h"
#include "log/reading_key.h"
#include "log/text/date.h"

static struct {
    uint64_t until_ms;
    bool has_until;
} own;

static int derive(const char *output, const struct dsdn_reading_key **key, struct dsdn_error *error)
{
    if (strcmp(output, "-") == 0)
        return dsdn_fail(error, DSDN_E_USAGE, "a reading key is a secret, so -o must name a file");
    const int rc = dsdn_reading_key_until(*key, (uint32_t)(own.until_ms / DSDN_DAY_MS), key, error);
    return rc ? rc : dsdn_reading_key_write(output, *key, error);
}

static int command_reading_key(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const struct dsdn_reading_key *key;
    char first[DSDN_READING_DATE];
    char last[DSDN_READING_DATE];
    if (own.has_until != (o->output != nullptr))
        return dsdn_fail(error, DSDN_E_USAGE, "a new key needs both --until DATE and -o FILE");
    int rc = dsdn_reading_key_load(arguments->items[0], &key, error);
    if (!rc && own.has_until) rc = derive(o->output, &key, error);
    if (rc) return rc;
    const struct dsdn_reading_days days = dsdn_reading_key_days(key);
    dsdn_text_member_string(answer_details(), "from", dsdn_reading_date(days.first, first));
    dsdn_text_member_string(answer_details(), "until", dsdn_reading_date(days.last, last));
    client_describe_name(answer_details(), "key_file", o->output ? o->output : arguments->items[0]);
    printf("The key opens the days from %s to %s (UTC).\n", first, last);
    return DSDN_OK;
}

/* A time or a zone would suggest that a key can end within a day. */
static bool read_until(void *, const char *text)
{
    own.has_until = strlen(text) == DSDN_READING_DATE - 1 && text_date_ms(text, &own.until_ms);
    return own.has_until;
}

static const struct cli_option reading_key_options[] = {
    {"until", 0, CLI_READ, "YYYY-MM-DD", .read = read_until,
     .doc = "the last UTC day that the new key opens"},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc = "file for the new key, which must not exist"},
    {.name = nullptr}};

const struct cli_command reading_key_command = {
    .name = "reading-key",
    .least = 1,
    .most = 1,
    .usage = "reading-key FILE\nreading-key FILE --until YYYY-MM-DD -o FILE",
    .doc = "Prints the days that a private ledger's reading key opens, or derives a key that ends earlier.",
    .options = {reading_key_options},
    .run = command_reading_key,
};
