/* car.c: the command `car`. */
#include "apps/dsdn/session.h"

#include "apps/dsdn/bucket_settings.h"
#include "products/storage/client/files/car.h"
#include "products/storage/client/folders/address.h"
#include "client/key_backup.h"

#include <unistd.h>

static void print_root(const char *cid)
{
    puts(cid);
    dsdn_text_member_string(answer_item("roots"), "cid", cid);
}

static int command_car(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    bool imports = !strcmp(arguments->items[0], "import");
    if (imports ? arguments->cnt != 3 : strcmp(arguments->items[0], "export") != 0 || arguments->cnt != 2)
        return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn car import FILE|- dsdn://BUCKET[/PREFIX], or dsdn car export dsdn://BUCKET[/PREFIX] [-o FILE]");
    const struct car_job job = {arguments->items[arguments->cnt - 1], imports ? arguments->items[1] : o->output, o->force, print_root, o->allow_secrets};
    struct folder_address address;
    struct bucket_settings settings;
    struct session session;
    struct client_space *space = NULL;
    int rc = folder_address_parse(job.address, &address, error);
    if (!rc && imports && !*address.name) rc = dsdn_fail(error, DSDN_E_USAGE, "a link can only be read; import to dsdn://BUCKET");
    if (!rc && !imports) rc = answer_needs_file(job.path, error);
    if (!rc && !job.path && isatty(STDOUT_FILENO)) rc = dsdn_fail(error, DSDN_E_USAGE, "standard output is a terminal; name a file with -o");
    if (rc || (imports && (rc = options_for_bucket(o, address.name, &settings, error)))) return rc;
    rc = session_open(&session, o, error);
    if (!rc)
        rc = client_space_open(
            session.client,
            &(struct client_space_options){.number = o->space, .writes = imports, .days = (uint32_t)o->days},
            &space, error);
    if (!rc) rc = imports ? client_car_import(space, &job, &settings, error) : client_car_export(space, &job, error);
    if (!rc) client_describe_name(answer_details(), "address", job.address);
    if (!rc) client_describe_name(answer_details(), "file", job.path);
    if (!rc && imports) answer_list("roots");
    if (!rc && imports) client_key_backup_remind(session.client);
    client_space_close(space);
    return session_close(&session, rc);
}

/* ---- the command line ---- */

static const struct cli_option car_options[] = {
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc = "file to export to (default: standard output)"},
    {"public", 0, CLI_FLAG, NULL, AT(is_public), .doc = "import into a public bucket, which anyone can read"},
    {"force", 0, CLI_FLAG, NULL, AT(force), .doc = "replace an earlier import, or an existing file"},
    {.name = NULL}};

static const struct cli_scope car_scopes[] = {
    {.options = "--output", .only_with = "export"},
    {.options = "--allow-secrets", .only_with = "--public"},
    {.options = "--gas-price --public --days", .only_with = "import"},
    {.options = NULL}};

const struct cli_command car_command = {
    .name = "car",
    .least = 2,
    .most = 3,
    .usage = "car import FILE|- dsdn://BUCKET[/PREFIX] [--force]\n"
             "car export dsdn://BUCKET[/PREFIX] [-o FILE] [--force]",
    .doc = "Stores the blocks of a CAR file (IPFS) in a bucket, each under its CID, and prints the roots.  `export` writes the same CARv1\n"
           "again, byte for byte.  Both check every block.  A missing bucket is created as a private one.",
    .options = {car_options, allow_secrets_option, days_option, space_option, PAYMENT_OPTIONS, NETWORK_OPTIONS},
    .scopes = car_scopes,
    .run = command_car,
};
