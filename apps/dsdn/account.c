/* account.c: `balance`, `transfer`, `nonce` and `send`. */
#include "apps/dsdn/session.h"

#include "client/space.h"
#include "log/typed.h"
#include "views/tokens.h"

#include <stdlib.h>

static void tell_space_balance(void *self, uint32_t number, const uint8_t key[32])
{
    struct dsdn *a = self;
    char tokens[CLI_TOKENS_LEN];
    uint64_t units;
    fflush(stdout);
    if (dsdn_get_balance(a, key, &units, NULL)) return;
    agent_info(a, spoken("space %u has %s tokens"), number, cli_tokens_text(units, tokens));
    struct dsdn_text *t = answer_item("spaces");
    dsdn_text_member_u64(t, "space", number);
    client_describe_id(t, "key", key);
    dsdn_text_member_decimal(t, "balance", units);
}

static void note_balance(const uint8_t owner[32], uint64_t units)
{
    client_describe_id(answer_details(), "owner", owner);
    dsdn_text_member_decimal(answer_details(), "balance", units);
    answer_subject("account", owner);
}

int command_balance(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    char tokens[CLI_TOKENS_LEN];
    uint64_t units = 0;
    (void)arguments;
    int rc = session_begin(&s, options, AGENT_READS, error);
    if (!rc) rc = dsdn_get_balance(s.client, s.owner, &units, error);
    if (!rc) puts(cli_tokens_text(units, tokens));
    if (!rc) note_balance(s.owner, units);
    if (!rc) answer_list("spaces");
    if (!rc && dsdn_equal32(s.owner, dsdn_public_key(s.client))) client_spaces_each(s.client, tell_space_balance, s.client);
    return session_close(&s, rc);
}

int command_transfer(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *key = arguments->items[0], *tokens = arguments->items[1];
    struct session s;
    char text[3][CLI_TOKENS_LEN];
    uint8_t to[32];
    uint64_t units = 0, fee = 0, left = 0;
    int rc = dsdn_typed_hex("the recipient, a public key,", key, strlen(key), to, 32, error);
    if (rc) return rc;
    if (!cli_tokens(tokens, &units)) return dsdn_fail(error, DSDN_E_USAGE, "\"%.40s\" is not a number of tokens, such as 5 or 0.25", tokens);
    rc = session_begin(&s, options, AGENT_WRITES, error);
    if (!rc) rc = dsdn_transfer_tokens(s.client, to, units, &fee, error);
    if (!rc) rc = dsdn_get_balance(s.client, NULL, &left, error);
    if (rc) return session_close(&s, rc);
    say_line(spoken("sent %s tokens for a fee of %s; %s are left"), cli_tokens_text(units, text[0]), cli_tokens_text(fee, text[1]),
             cli_tokens_text(left, text[2]));
    note_balance(dsdn_public_key(s.client), left);
    client_describe_id(answer_details(), "to", to);
    dsdn_text_member_decimal(answer_details(), "amount", units);
    dsdn_text_member_decimal(answer_details(), "fee", fee);
    return session_close(&s, rc);
}

int command_nonce(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    struct session s;
    (void)arguments;
    int rc = session_begin(&s, options, AGENT_READS, error);
    if (!rc) printf("%llu\n", (unsigned long long)agent_next(s.client, s.owner));
    if (!rc) client_describe_id(answer_details(), "owner", s.owner);
    if (!rc) dsdn_text_member_decimal(answer_details(), "nonce", agent_next(s.client, s.owner));
    return session_close(&s, rc);
}

int command_send(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const char *path = arguments->items[0];
    struct dsdn_submitted sent = {.struct_size = sizeof sent};
    struct session s;
    uint8_t *text = NULL;
    size_t len;
    int rc = session_begin(&s, options, AGENT_WRITES, error);
    if (!rc) rc = dsdn_typed_read(&dsdn_io_system, path, DSDN_DRAFT_TEXT_MAX, &text, &len, error);
    if (!rc) rc = dsdn_submit_events(s.client, (const char *)text, len, &sent, error);
    if (rc && text && !sent.event_cnt) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (!rc) printf("in the log: %s, nonce %llu\n", COUNTED(sent.event_cnt, "event", "events"), (unsigned long long)sent.nonce);
    if (sent.event_cnt) client_describe_submitted(answer_details(), &sent);
    free(text);
    return session_close(&s, rc);
}
