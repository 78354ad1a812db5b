/* operators.c: keeps a service's secrets and the key of its /data with the operators that its owner has
 * chosen.
 *
 * The choice (products/compute/client/work/privacy_consent.h) is the member `on` of the version, so it holds
 * on every machine of the owner.  Three places obey it: plans (choose.c), the log's renewals (renewals.c),
 * and the one function that seals a description (start.c), which is the only way for secrets to leave the
 * owner.
 *
 * A service may run with an operator that was never chosen: it is older than this rule, or the network has
 * withdrawn a recommendation.  Such a node stays through renewals, restores of snapshots and changes of the
 * key, which tell it nothing new.  It gets no new code, secrets or files. */
#include "products/compute/client/deploy/service/contact.h"

#include "client/light.h"
#include "products/compute/client/work/privacy.h"
#include "views/address.h"

#include <assert.h>

static_assert((int)CONSENT_TEXT_CAP == VERSION_TEXT_CAP);

/* ---- the choice ---- */

struct consent owned_consent(const struct owned *s)
{
    struct consent c = client_consent_read(s->version.on);
    client_consent_add_answers(s->client, &c);
    return c;
}

static void keep_choice(struct owned *s, const struct consent *c)
{
    char before[CONSENT_TEXT_CAP];
    const struct consent old = client_consent_read(s->version.on);
    client_consent_write(&old, before);
    client_consent_write(c, s->version.on);
    s->has_new_choice |= strcmp(before, s->version.on) != 0;
}

int owned_settle_choice(struct owned *s, struct consent *c, struct dsdn_error *error)
{
    const struct privacy *named = s->options.privacy;
    *c = client_consent_read(s->version.on);
    const int rc =
        client_consent_choose(s->client, named ? named->on : NULL, named ? named->on_cnt : 0, c, error);
    if (!rc) keep_choice(s, c);
    return rc;
}

static const char *operator_text(const struct owned *s, const uint8_t node[32], char out[ADDRESS_TEXT_LEN])
{
    const uint8_t *key = client_consent_operator_of(s->client, node);
    return key ? address_text(key, out) : "?";
}

bool owned_can_ask(const struct owned *s, const struct consent *c)
{
    return c->accepted && s->options.ask && !s->unattended && !s->has_declined;
}

int owned_ask_about(struct owned *s, struct consent *c, const uint8_t node[32], struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    const uint8_t *key = client_consent_operator_of(a, node);
    char question[CONSENT_QUESTION_CAP];
    struct consent wider = *c;
    assert(owned_can_ask(s, c) && key);
    if (!client_consent_add(&wider, key, true))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "%s cannot have more than %u accepted operators; choose with --on", s->name, c->cnt);
    client_consent_question(a, node, s->name, question);
    s->has_declined = !s->options.ask(s->options.self, question);
    if (s->has_declined) return DSDN_OK;
    *c = wider;
    keep_choice(s, c);
    return client_consent_record(a, node, error);
}

/* ---- nodes that were never chosen ---- */

static bool is_known_to_have_it(const struct owned *s, const uint8_t node[32])
{
    return owned_lists(&s->recorded, node) || dsdn_equal32(s->lease_holder, node);
}

void owned_note_running(struct owned *s, const uint8_t node[32])
{
    s->has_live_holder |= owned_lists(&s->listed, node) && is_known_to_have_it(s, node);
}

/* A node that has the service hands it to the other one by itself.  A successor's own word does not count,
 * since it would get the secrets for saying so. */
bool owned_has_service(const struct owned *s, const uint8_t node[32])
{
    return owned_lists(&s->listed, node) && (s->has_live_holder || is_known_to_have_it(s, node));
}

static int refuse_node(const struct owned *s, const uint8_t node[32], struct dsdn_error *error)
{
    char address[ADDRESS_TEXT_LEN];
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "the operator %s of node %s was never chosen for %s, so nothing was sent to it; name the "
        "operators that may read the service with `dsdn service renew %s --on OPERATOR`, or "
        "`--on recommended`, or `--on any`",
        operator_text(s, node, address), OWNED_NODE(node), s->name, s->name);
}

/* As the renewals of earlier releases do, unless only recommended operators may sell. */
static bool takes_strangers(const struct owned *s)
{
    const struct consent c = client_consent_read(s->version.on);
    if (c.any || (c.recommended && DSDN_SETTING(owned_state(s), market_listed))) return false;
    return owned_renewals(s).takes_any_node;
}

static int check_places(struct contact *contact, enum owned_news news, struct dsdn_error *error)
{
    struct owned *s = contact->service;
    struct contact_answer answers[SERVICE_NODES_MAX];
    struct consent c = owned_consent(s);
    for (const struct service_place *p = s->listed.places; p < s->listed.places + s->listed.place_cnt; p++) {
        if (client_consent_allows(s->client, &c, p->node)) continue;
        const bool may_stay = news == OWNED_NOTHING_NEW;
        int active, rc = DSDN_OK;
        if (may_stay && !owned_has_service(s, p->node)) rc = contact_survey(contact, answers, &active, error);
        if (rc) return rc;
        if (may_stay && owned_has_service(s, p->node)) continue;
        if (owned_can_ask(s, &c) && client_consent_operator_of(s->client, p->node))
            rc = owned_ask_about(s, &c, p->node, error);
        if (rc) return rc;
        if (!client_consent_allows(s->client, &c, p->node)) return refuse_node(s, p->node, error);
    }
    return DSDN_OK;
}

int owned_check_places(struct owned *s, enum owned_news news, struct dsdn_error *error)
{
    struct contact contact;
    if (!s->listed.place_cnt) return DSDN_OK;
    int rc = contact_open(&contact, s, error);
    if (!rc) rc = check_places(&contact, news, error);
    const bool must_limit = !rc && news == OWNED_NEW_CONTENT && takes_strangers(s);
    if ((rc = contact_close(&contact, rc)) || !must_limit) return rc;
    rc = agent_begin_light(s->client, AGENT_WRITES, error);
    return rc ? rc : agent_end_light(s->client, owned_set_renewals(s, error), error);
}

int owned_secrets_for_places(const struct owned *s, struct dsdn_view *secrets, struct dsdn_error *error)
{
    const struct service_listing *wanted = &s->deployment.service;
    const struct consent c = owned_consent(s);
    *secrets = (struct dsdn_view){s->secrets.bytes, s->secrets.len};
    for (const struct service_place *p = wanted->places; p < wanted->places + wanted->place_cnt; p++) {
        if (client_consent_allows(s->client, &c, p->node)) continue;
        if (!owned_has_service(s, p->node)) return refuse_node(s, p->node, error);
        if (s->running) *secrets = s->running->body.secrets;
    }
    if (secrets->len != s->secrets.len ||
        (secrets->len && memcmp(secrets->bytes, s->secrets.bytes, secrets->len) != 0))
        agent_warn(s->client,
                   TR(s->client, "warning: %s keeps its earlier secrets until all its operators are chosen"),
                   s->name);
    return DSDN_OK;
}

void owned_warn_of_operators(const struct owned *s)
{
    const struct dsdn *a = s->client;
    const struct consent c = owned_consent(s);
    char address[ADDRESS_TEXT_LEN];
    for (const struct service_place *p = s->listed.places; p < s->listed.places + s->listed.place_cnt; p++)
        if (!client_consent_allows(a, &c, p->node))
            agent_warn(a,
                       TR(a, "warning: the operator %s of node %s was never chosen, and can read the secrets "
                             "and the data of %s; `dsdn service renew %s --on OPERATOR` accepts an operator "
                             "or moves the service to one, and `--on recommended` takes the network's"),
                       operator_text(s, p->node, address), OWNED_NODE(p->node), s->name, s->name);
    if (takes_strangers(s))
        agent_warn(a,
                   TR(a, "warning: any node can become a successor of %s and get its secrets; `dsdn service "
                         "renew %s` ends that"),
                   s->name, s->name);
}
