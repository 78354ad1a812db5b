/* genesis.c: the commands `profile` and `genesis`. */
#include "apps/coordinator/commands.h"
#include "sinks/output/output.h"

/* Prints the JSON of a command that succeeded, and frees it. */
static int print(int rc, struct dsdn_text *text, FILE *to, struct dsdn_error *error)
{
    dsdn_text_line(text);
    if (!rc) rc = dsdn_text_status(text, error);
    if (!rc && (fputs(text->bytes, to) < 0 || fflush(to) != 0)) rc = dsdn_fail(error, DSDN_E_IO, "cannot write to standard output");
    dsdn_text_free(text);
    return rc;
}

int command_profile(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct dsdn_text text;
    (void)options;
    dsdn_text_init(&text, 1 << 16, 2);
    return print(profile_write(arguments->cnt ? arguments->items[0] : NULL, &text, error), &text, stdout, error);
}

int command_genesis(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct settings *s = options;
    const char *const *items = arguments->items, *verb = items[0], *output = strcmp(verb, "verify") == 0 ? NULL : s->output;
    const struct entry_options entry = {items[1], s->key, output, s->name, s->balance, s->network.stake};
    struct dsdn_text text;
    int rc;
    dsdn_text_init(&text, 1 << 16, 0);
    if (strcmp(verb, "sign") == 0 && arguments->cnt == 2 && s->key && output)
        rc = entries_sign(&entry, &text, error);
    else if (strcmp(verb, "assemble") == 0 && output)
        rc = entries_assemble(items[1], items + 2, arguments->cnt - 2, output, network_options(options), &text, error);
    else if (strcmp(verb, "verify") == 0 && arguments->cnt > 2)
        rc = entries_verify(items[2], items + 3, arguments->cnt - 3, items[1], network_options(options), &text, error);
    else
        rc = dsdn_fail(error, DSDN_E_USAGE, "usage: genesis sign DRAFT --key FILE -o ENTRY, genesis assemble DRAFT ENTRY... -o GENESIS, "
                                            "or genesis verify GENESIS DRAFT ENTRY...");
    return print(rc, &text, output && dsdn_output_is_stdout(output) ? stderr : stdout, error);
}
