/* fetch.c: finds out whether an ID is a transaction or a data item, and how far it can be verified. */
#include "products/storage/client/arweave/fetch.h"

#define OTHER_SIGNATURE "its signature is neither RSA nor Ed25519, so the ID does not prove the data"

struct fetching {
    struct arweave_server *server;
    struct arweave_content *content;
    bool allow_unverified;
};

static int go_on_unverified(const struct fetching *x, const char *why, struct dsdn_error *error)
{
    x->content->verified = false;
    if (!x->allow_unverified)
        return dsdn_fail(error, DSDN_E_UNVERIFIED,
                         "%s cannot be verified: %s; --unverified trusts the server", x->content->id, why);
    agent_warn(x->server->client, "warning: %s is not verified: %s", x->content->id, why);
    return DSDN_OK;
}

static int fetch_transaction(const struct fetching *x, const json_t *json, struct dsdn_error *error)
{
    struct arweave_content *c = x->content;
    struct arweave_verifier verifier;
    int rc = arweave_header_from_json(&c->header, json, error);
    if (rc) return rc;
    bool verifiable = arweave_is_verifiable(&c->header);
    arweave_verifier_begin(&verifier, &c->header);
    if (!arweave_has_id(&c->header, c->id) ||
        (verifiable && c->header.format == ARWEAVE_FORMAT_2 && !arweave_verifier_end(&verifier)))
        return dsdn_fail(error, DSDN_E_SIGNATURE,
                         "the header that %s sent for %s is not what was signed; try another server",
                         x->server->shown, c->id);
    if (!verifiable)
        rc = go_on_unverified(x, OTHER_SIGNATURE, error);
    else if (!arweave_signs_lengths(&c->header))
        rc = go_on_unverified(
            x, "it has format 1, whose signature lets a server cut or extend the data by about 2 KiB", error);
    return rc ? rc
              : arweave_fetch_data(x->server, c->id, &c->header, arweave_member(json, "data"), true, error);
}

/* A gateway may serve an item that it has not indexed yet. */
static int fetch_without_header(const struct fetching *x, struct dsdn_error *error)
{
    struct arweave_server *s = x->server;
    struct arweave_download download = {
        .to = {s->stage.len, x->allow_unverified ? arweave_stage_room(&s->stage) / 2 : 0}};
    int rc = arweave_download(s, "raw/", x->content->id, &download, error);
    if (rc) return rc;
    if (s->status != ARWEAVE_OK)
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "%s does not have %s; a new ID can take minutes to appear, and only gateways have data items",
            s->shown, x->content->id);
    x->content->header.size = download.received;
    rc = go_on_unverified(x, "the server has neither its signature nor its tags", error);
    return rc || !download.has_more
               ? rc
               : dsdn_fail(error, DSDN_E_NO_SPACE, "%s takes more than half of the free disk space",
                           x->content->id);
}

static int fetch_item_data(const struct fetching *x, struct dsdn_error *error)
{
    return arweave_fetch_data(x->server, x->content->id, &x->content->header, arweave_view(""),
                              x->content->verified, error);
}

/* An index may lack the signature or the anchor, and cannot give binary tags.  The bundle then has the true
 * header. */
static int fetch_item(const struct fetching *x, struct dsdn_error *error)
{
    struct arweave_content *c = x->content;
    struct arweave_header bundled = {.size = 0};
    int rc = arweave_item_from_index(x->server, c->id, &c->header, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? fetch_without_header(x, error) : rc;
    bool has_id = arweave_has_id(&c->header, c->id);
    const char *why = has_id ? OTHER_SIGNATURE : "the server has no usable signature for it";
    if (has_id && arweave_is_verifiable(&c->header)) {
        if ((rc = fetch_item_data(x, error)) != DSDN_E_SIGNATURE) return rc;
        why = "the signature does not match, so the data was changed or the server's index is incomplete";
    }
    rc = arweave_item_from_bundle(x->server, c->id, &bundled, error);
    arweave_header_free(rc ? &bundled : &c->header);
    if (!rc) c->header = bundled;
    if (rc == DSDN_E_NOT_FOUND) rc = go_on_unverified(x, why, error);
    return rc ? rc : fetch_item_data(x, error);
}

int arweave_fetch(struct arweave_server *s, struct arweave_content *content, bool allow_unverified,
                  struct dsdn_error *error)
{
    const struct fetching x = {s, content, allow_unverified};
    int rc = arweave_get(s, error, "tx/%s", content->id);
    if (rc) return rc;
    if (s->status == ARWEAVE_PENDING)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s is not yet mined; try again in a few minutes",
                         content->id);
    const json_t *json = arweave_json(s);
    if (!json && s->status != ARWEAVE_UNKNOWN)
        return arweave_unexpected(s, "the request for the transaction", error);
    content->verified = true;
    /* Some gateways describe items here too, but without the owner's key. */
    rc = json && !json_object_get(json, "parent_id") ? fetch_transaction(&x, json, error)
                                                     : fetch_item(&x, error);
    content->data = (struct arweave_span){s->stage.len, content->header.size};
    return rc;
}
