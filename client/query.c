/* query.c: rows of the state as JSON. */
#include "client/agent.h"

#include "client/light.h"
#include "roles/dsdn.h"
#include "statemachine/row_json.h"

#include <stdlib.h>

enum { ROW_TEXT_MAX = 16 << 20 };

struct query {
    const struct dsdn_state *state;
    uint32_t table;
    bool (*each)(void *self, const char *json, size_t len);
    void *self;
};

static int report_rows(const struct query *q, const uint32_t *rows, uint32_t cnt, struct dsdn_error *error)
{
    struct dsdn_text text;
    int rc = DSDN_OK;
    dsdn_text_init(&text, ROW_TEXT_MAX, 0);
    for (uint32_t i = 0; i < cnt; i++) {
        dsdn_text_clear(&text);
        dsdn_row_json(&text, q->state, q->table, rows[i]);
        rc = dsdn_text_status(&text, error);
        if (rc || !q->each(q->self, (const char *)text.bytes, text.len)) break;
    }
    dsdn_text_free(&text);
    return rc;
}

static int query_key(const struct query *q, const char *key, struct dsdn_error *error)
{
    const struct dsdn_table *t = &q->state->tables[q->table];
    uint8_t bytes[DSDN_KEY_MAX];
    int rc = dsdn_key_parse(t->desc, key, bytes, error);
    if (rc) return rc;
    uint32_t row = dsdn_table_find(t, bytes, t->desc->key_len, t->desc->row_size, dsdn_key_hash(&q->state->hash_key, bytes, t->desc->key_len));
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "table %s has no row with the key %.200s", t->desc->name, key);
    return report_rows(q, &row, 1, error);
}

static int query_all(const struct query *q, struct dsdn_error *error)
{
    const struct dsdn_table *t = &q->state->tables[q->table];
    uint32_t *rows = NULL;
    int rc = dsdn_table_sorted(t, &rows, error);
    if (!rc) rc = report_rows(q, rows, t->live_cnt, error);
    free(rows);
    return rc;
}

int dsdn_query_table(struct dsdn *client, const char *table, const char *key, bool (*each)(void *self, const char *json, size_t len),
                     void *self, struct dsdn_error *error)
{
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    int rc = (key ? agent_begin_light : agent_begin)(client, AGENT_READS, error);
    if (rc) return rc;
    const struct dsdn_state *s = follower_state(&client->follower);
    for (uint32_t i = 0; i < s->table_cnt; i++) tables[i] = s->tables[i].desc;
    int number = dsdn_table_named(tables, s->table_cnt, table);
    if (number < 0) return agent_end_light(client, dsdn_fail(error, DSDN_E_USAGE, "there is no table \"%.100s\"", table), error);
    const struct query q = {s, (uint32_t)number, each, self};
    return agent_end_light(client, key ? query_key(&q, key, error) : query_all(&q, error), error);
}
