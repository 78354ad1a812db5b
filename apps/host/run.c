/* run.c: `join` and `run`. */
#include "apps/host/commands.h"

#include "adapters/da.h"
#include "client/agent.h"
#include "log/private_dir.h"
#include "services/host/companion.h"

#include <stdlib.h>

struct launch {
    struct host_files files;
    struct invitation invitation;
    char ticket[WORD_TEXT_CAP], address[INVITATION_ADDRESS_CAP], listen[16], http[32];
};

static int name_files(const struct validator_options *o, struct host_files *f, struct dsdn_error *error)
{
    const char *data = o->host.data;
    int rc = client_path(data, "key", f->key, error);
    if (o->key) (void)snprintf(f->key, sizeof f->key, "%s", o->key);
    if (!rc) rc = client_path(data, "genesis.json", f->genesis, error);
    if (!rc) rc = client_path(data, "share", f->share, error);
    if (!rc) rc = client_path(data, "committee.json", f->committee, error);
    if (!rc) rc = client_path(data, "admission", f->admission, error);
    return rc ? rc : client_path(data, "client", f->client, error);
}

/* An option comes first, then dsdn.toml, then the invitation. */
static int choose_addresses(struct options *o, struct launch *l, struct dsdn_error *error)
{
    struct peering_options *p = &o->validator.host.peering;
    struct peering saved = {.joined = false};
    int rc = peering_resolve(&saved, p, PEERING_COORDINATOR, o->validator.host.data, error);
    const char *address = p->address             ? p->address
                          : saved.config.address ? saved.config.address
                                                 : l->invitation.address;
    if (!rc && !*address)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "%.200s has not joined a network: give an invitation, or a ticket and --address",
                       o->validator.host.data);
    if (!rc) rc = read_address(address, l->address, error);
    if (!rc) {
        p->address = o->coordinator.seat = l->address;
        (void)snprintf(l->listen, sizeof l->listen, "*%s", strrchr(l->address, ':'));
        if (saved.is_first && !p->listen) p->listen = l->listen;
        (void)snprintf(l->http, sizeof l->http, "127.0.0.1%s",
                       strrchr(p->listen ? p->listen : saved.listen, ':'));
        if (!o->coordinator.listen) o->coordinator.listen = l->http;
    }
    peering_free(&saved);
    return rc;
}

static int run(struct options *o, const struct host_files *files, struct dsdn_error *error)
{
    static const struct coordinator_api api = {
        .fallback_type = "none", .reconcile_batch = 10, .reconcile_retries = 3, .reconcile_delay_ms = 1000};
    struct coordinator_options c = o->coordinator;
    struct companion validator;
    c.host = o->validator.host;
    c.key = o->validator.key = files->key;
    c.api = &api;
    c.validator = &validator;
    if (exists(files->share)) {
        c.share = files->share;
        c.committee = files->committee;
    }
    int rc = validator_accompany(&o->validator, &validator, error);
    if (!rc) rc = coordinator_run(&c, error);
    free(validator.self);
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct launch l = {.ticket = ""};
    struct options own = *(const struct options *)options, *o = &own; /* it will point into the launch */
    struct host_options *h = &o->validator.host;
    /* A printed line has an address, or "ticket", before its word. */
    const char *word = arguments->cnt ? arguments->items[arguments->cnt - 1] : h->peering.join;
    bool is_invited = word && invitation_is_meant(word);
    if (arguments->cnt == 2 &&
        (is_invited ? !strchr(arguments->items[0], ':') : strcmp(arguments->items[0], "ticket") != 0))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "give one invitation or ticket; if it was wrapped, put its lines in quotes");
    if (!h->da)
        return dsdn_fail(error, DSDN_E_USAGE, "--da is missing: the URL of this host's Celestia node");
    if (dsdn_token_is_read_only(h->token_file)) /* it would look healthy until its turn to publish */
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the Celestia token in %.200s cannot publish; use one that allows `write`",
                         h->token_file ? h->token_file : "DA_AUTH_TOKEN");
    h->peering.join = is_invited ? NULL : word;
    int rc = is_invited ? invitation_parse(word, INVITED_VALIDATOR, &l.invitation, error) : DSDN_OK;
    if (!rc) rc = name_files(&o->validator, &l.files, error);
    if (!rc) rc = choose_addresses(o, &l, error);
    if (!rc) rc = dsdn_private_dirs_make(h->data, error);
    if (!rc && is_invited && !peering_has_settings(h->data))
        rc = enrol(o, &l.files, &l.invitation, l.ticket, error);
    if (*l.ticket) h->peering.join = l.ticket;
    return rc ? rc : run(o, &l.files, error);
}
