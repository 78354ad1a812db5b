/* draft.c: the command `draft` and its actions. */
#include "products/phantom/apps/wallet/wallet.h"

#include "sinks/output/output.h"

#include <unistd.h>

static int create(const struct wallet_options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct wallet_options options = *o;
    struct cli_arguments payment = {.cnt = arguments->cnt - 2};
    memcpy(payment.items, arguments->items + 2, payment.cnt * sizeof *payment.items);
    options.draft = arguments->items[1];
    return wallet_run(&options, &payment, wallet_pay, error);
}

static int show(const struct wallet_options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    return keyring_show(&o->keyring, arguments->items[1], error);
}

static int sign(const struct wallet_options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    if (wallet_has_signer(o)) return wallet_run(o, arguments, wallet_sign_file, error);
    return keyring_sign(&o->keyring, arguments->items[1], error);
}

static int combine(const struct wallet_options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct phantom_draft draft, other;
    int rc = keyring_load_for_change(&draft, arguments->items[1], error);
    for (uint32_t i = 2; !rc && i < arguments->cnt; i++) {
        rc = keyring_load_draft(&other, arguments->items[i], error);
        if (!rc) rc = phantom_draft_combine(&draft, &other, error);
        if (rc) dsdn_error_at(error, arguments->items[i], DSDN_NO_OFFSET);
    }
    if (!rc) rc = keyring_save_draft(&draft, arguments->items[1], error);
    return rc ? rc : keyring_report_draft(&o->keyring, &draft, NULL, error);
}

static int reset(const struct wallet_options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct phantom_draft draft;
    int rc = keyring_load_for_change(&draft, arguments->items[1], error);
    if (rc) return rc;
    memset(draft.members, 0, sizeof draft.members);
    rc = keyring_save_draft(&draft, arguments->items[1], error);
    return rc ? rc : keyring_report_draft(&o->keyring, &draft, NULL, error);
}

static int write_payload(const struct wallet_options *o, const struct phantom_draft *draft, struct dsdn_error *error)
{
    uint8_t payload[PHANTOM_TX_MAX];
    uint32_t len;
    if (access(o->output, F_OK) == 0) return dsdn_fail(error, DSDN_E_EXISTS, "%s already exists; choose another name for --output", o->output);
    int rc = phantom_draft_finish(draft, payload, &len, error);
    if (!rc) rc = dsdn_output_replace(o->output, payload, len, error);
    return rc ? rc : keyring_print_line(&o->keyring, "output", o->output, error);
}

/* The draft file is its own record, so this needs no wallet directory. */
static int finish(const struct wallet_options *o, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct wallet w = {.o = o, .lock = -1};
    struct phantom_draft draft;
    int rc = keyring_load_draft(&draft, arguments->items[1], error);
    if (rc) return rc;
    if (o->output) return write_payload(o, &draft, error);
    rc = phantom_client_open(&w.node, o->node, error);
    if (!rc) rc = wallet_check_network(&w, &draft, error);
    if (!rc) rc = wallet_submit(&w, &draft, error);
    phantom_client_close(&w.node);
    struct wallet_result result = {.verb = "The draft is applied", .fee = phantom_draft_fee(&draft)};
    return rc ? rc : wallet_report(&w, &draft, result, error);
}

int wallet_draft(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static const struct {
        const char *name, *usage;
        uint32_t least, most; /* arguments, including the action */
        int (*run)(const struct wallet_options *o, const struct cli_arguments *arguments, struct dsdn_error *error);
    } actions[] = {{"create", "FILE ADDRESS|REQUEST [AMOUNT]", 3, 4, create},
                   {"show", "FILE", 2, 2, show},
                   {"sign", "FILE", 2, 2, sign},
                   {"combine", "FILE OTHER...", 3, CLI_ARGUMENTS_MAX, combine},
                   {"reset", "FILE", 2, 2, reset},
                   {"finish", "FILE", 2, 2, finish}};
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        if (strcmp(actions[i].name, arguments->items[0]) != 0) continue;
        if (arguments->cnt < actions[i].least || arguments->cnt > actions[i].most)
            return dsdn_fail(error, DSDN_E_USAGE, "usage: dsdn-wallet draft %s %s", actions[i].name, actions[i].usage);
        return actions[i].run(options, arguments, error);
    }
    return dsdn_fail(error, DSDN_E_USAGE, "the action must be create, show, sign, combine, reset or finish");
}
