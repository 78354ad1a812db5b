/* Adoption: the input is tried as the text of a code, as the content of one, as a node's terms, and as both requests.  A node signs
 * only for whoever knows its secret, which is 16 bytes of 'U'. */
#include "tests/fuzz/fuzz.h"

#include "adapters/p2p/adoption.h"
#include "tests/support/peer_net.h"

static uint32_t calls;

static void check_code(const char *text)
{
    char written[WORD_TEXT_CAP];
    struct adoption_code code, again;
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = adoption_code_parse(text, &code, &error);
    CHECK(rc == error.code && (!rc || rc == DSDN_E_USAGE));
    if (rc) return;
    adoption_code_format(&code, written);
    CHECK_OK(adoption_code_parse(written, &again, &error), &error);
    CHECK(memcmp((const uint8_t *)&code, (const uint8_t *)&again, sizeof code) == 0);
}

static void check_terms(const struct adoption_terms *t)
{
    CHECK(t->capacity_gb && *t->zone && ticket_address_valid(t->address));
    CHECK(!t->zone[sizeof t->zone - 1] && !t->address[sizeof t->address - 1] && !t->label[sizeof t->label - 1]);
}

static int on_terms(void *self, struct adoption_terms *terms, struct dsdn_error *error)
{
    (void)self, (void)error;
    *terms = (struct adoption_terms){1, false, "zone", "11.1.0.1:45831", ""};
    calls++;
    return DSDN_OK;
}

static int on_sign(void *self, const struct adoption_request *request, struct adoption_body *out, struct dsdn_error *error)
{
    (void)self, (void)out, (void)error;
    check_terms(&request->terms);
    calls++;
    return DSDN_OK;
}

static int on_bind(void *self, const uint8_t operator[32], struct dsdn_error *error)
{
    (void)self, (void)error;
    CHECK(!dsdn_zero32(operator));
    return DSDN_OK;
}

static void check_requests(struct dsdn_view body)
{
    struct adoptee adoptee = {.open = true, .terms = on_terms, .sign = on_sign, .bind = on_bind};
    struct adopter idle = {.done = true};
    struct peer_net *net = peer_net_new(1);
    struct peer_host *node = peer_net_add(net, "11.1.0.1", NULL), *caller = peer_net_add(net, "11.2.0.1", NULL);
    memset(adoptee.secret, 'U', sizeof adoptee.secret);
    calls = 0;
    CHECK(!swarm_add(node->swarm, &adoptee_protocol, &adoptee, NULL) && !swarm_add(caller->swarm, &adopter_protocol, &idle, NULL));
    CHECK(swarm_dial(caller->swarm, &node->address, NULL));
    peer_net_run(net, 200);
    struct swarm_peer *peer = swarm_find(caller->swarm, node->key.public_key);
    CHECK(peer && swarm_request(peer, KIND_TERMS, body, 1000, 0) && swarm_request(peer, KIND_ADOPT, body, 1000, 0));
    peer_net_run(net, 100);
    CHECK(!calls || (body.len >= ADOPTION_SECRET_LEN && memcmp(body.bytes, adoptee.secret, ADOPTION_SECRET_LEN) == 0));
    peer_net_free(net);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct dsdn_view input = {data, size};
    struct adoption_terms terms;
    char word[WORD_TEXT_CAP], *text = strndup((const char *)data, size);
    CHECK(text);
    check_code(text);
    free(text);
    if (!size || size > WORD_CONTENT_MAX) return 0;
    word_format(&(struct word_kind){"dsdnnode", "code"}, input, word);
    check_code(word);
    if (adoption_terms_read(input, &terms)) check_terms(&terms);
    if (size <= ADOPTION_MESSAGE_MAX) check_requests(input);
    return 0;
}
