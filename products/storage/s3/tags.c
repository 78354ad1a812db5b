/* tags.c: the tags of objects and buckets.  They are stored as a form, sorted by their keys. */
#include "products/storage/s3/call.h"

#include <stdlib.h>

enum { BUCKET_TAGS_MAX = 50, TAG_KEY_MAX = 128, TAG_VALUE_MAX = 256 };

struct tags {
    size_t cnt;
    struct dsdn_pair pairs[BUCKET_TAGS_MAX + 1];
};

bool text_fits(const char *text, size_t characters)
{
    size_t cnt = 0;
    for (const char *at = text; *at; at++) cnt += (*at & 0xc0) != 0x80;
    return cnt <= characters && dsdn_utf8_valid((const uint8_t *)text, strlen(text));
}

static int compare_tags(const void *a, const void *b)
{
    return strcmp(((const struct dsdn_pair *)a)->name, ((const struct dsdn_pair *)b)->name);
}

int call_append_tag(struct call *c, const char *key, const char *value)
{
    if (!*key || !text_fits(key, TAG_KEY_MAX) || !text_fits(value, TAG_VALUE_MAX))
        return CALL_REFUSE(c, S3_INVALID_TAG, "A tag's key has 1 to %d characters, and its value at most %d.", TAG_KEY_MAX, TAG_VALUE_MAX);
    if (c->tags.len) dsdn_text_put(&c->tags, "&", 1);
    s3_url_encode(&c->tags, key, strlen(key), false);
    dsdn_text_put(&c->tags, "=", 1);
    s3_url_encode(&c->tags, value, strlen(value), false);
    return DSDN_OK;
}

/* *form is in c->tags, or NULL if there are no tags. */
static int encode(struct call *c, struct tags *tags, const char **form)
{
    size_t max = c->request->key ? OBJECT_TAGS_MAX : BUCKET_TAGS_MAX;
    if (tags->cnt > max) return CALL_REFUSE(c, S3_INVALID_TAG, "There can be at most %zu tags.", max);
    qsort(tags->pairs, tags->cnt, sizeof *tags->pairs, compare_tags);
    dsdn_text_clear(&c->tags);
    for (size_t i = 0; i < tags->cnt; i++) {
        const struct dsdn_pair *tag = &tags->pairs[i];
        if (call_append_tag(c, tag->name, tag->value)) return TASK_REFUSED;
        if (i && !compare_tags(tag - 1, tag)) return CALL_REFUSE(c, S3_INVALID_TAG, "Two tags have the same key.");
    }
    *form = tags->cnt ? c->tags.bytes : NULL;
    return c->tags.failed ? call_no_memory(c) : DSDN_OK;
}

int call_take_tags(struct call *c)
{
    const char *header = s3_header(c->request, "x-amz-tagging"), *form = NULL;
    struct tags tags = {0};
    char *text = header ? strdup(header) : NULL;
    int rc = header && !text ? call_no_memory(c) : DSDN_OK;
    if (text && !s3_form_parse(text, tags.pairs, BUCKET_TAGS_MAX, &tags.cnt)) rc = CALL_REFUSE(c, S3_INVALID_TAG, "x-amz-tagging is not valid.");
    if (text && !rc) rc = encode(c, &tags, &form);
    free(text);
    attributes_set(&c->attributes, ATTRIBUTE_TAGS, form);
    return rc;
}

unsigned entry_tag_count(const struct bucket_entry *entry)
{
    unsigned cnt = 0;
    for (const char *at = bucket_entry_attribute(entry, ATTRIBUTE_TAGS); at && *at; at++) cnt += *at == '=';
    return cnt;
}

int call_xml_tags(struct call *c, const char *form)
{
    struct tags tags = {0};
    char *text = form ? strdup(form) : NULL;
    if (form && !text) return call_no_memory(c);
    if (text && !s3_form_parse(text, tags.pairs, BUCKET_TAGS_MAX, &tags.cnt)) tags.cnt = 0;
    for (size_t i = 0; i < tags.cnt; i++) {
        s3_xml_open(&c->out, "Tag");
        s3_xml_string(&c->out, "Key", tags.pairs[i].name);
        s3_xml_string(&c->out, "Value", tags.pairs[i].value);
        s3_xml_close(&c->out, "Tag");
    }
    free(text);
    return DSDN_OK;
}

int op_get_tags(struct task *t)
{
    struct call *c = call_of(t);
    const char *form = NULL;
    int rc = c->request->key ? call_find_object(c) : call_get_setting(c, c->bucket, "tags", &form);
    if (rc) return rc;
    if (!c->request->key && !form) return call_refuse(c, S3_NO_SUCH_TAG_SET);
    if (c->request->key) {
        form = bucket_entry_attribute(c->entry, ATTRIBUTE_TAGS);
        call_give_version(c);
    }
    s3_xml_begin(&c->out, "Tagging");
    s3_xml_open(&c->out, "TagSet");
    if ((rc = call_xml_tags(c, form))) return rc;
    s3_xml_close(&c->out, "TagSet");
    return call_send_xml(c, "Tagging");
}

static int replace(struct call *c, const char *form, task_step *then)
{
    if (!c->request->key) return call_put_setting(c, "tags", form, answer_204);
    int rc = call_find_object(c);
    if (rc || (rc = call_check_retagging(c, form))) return rc;
    attributes_copy(&c->attributes, c->entry);
    attributes_set(&c->attributes, ATTRIBUTE_TAGS, form);
    return call_update_object(c, then);
}

int call_read_tags(struct call *c, const struct s3_xml *set, const char **form)
{
    struct tags tags = {0};
    for (const struct s3_xml *x = s3_xml_child(set, "Tag"); x && tags.cnt <= BUCKET_TAGS_MAX; x = s3_xml_next(x)) {
        const struct dsdn_pair tag = {s3_xml_child_text(x, "Key"), s3_xml_child_text(x, "Value")};
        if (!tag.name || !tag.value) return call_refuse(c, S3_MALFORMED_XML);
        tags.pairs[tags.cnt++] = tag;
    }
    return encode(c, &tags, form);
}

int op_put_tags(struct task *t)
{
    struct call *c = call_of(t);
    const char *form = NULL;
    int rc = call_parse(c, "Tagging");
    if (rc) return rc;
    const struct s3_xml *set = s3_xml_child(c->document, "TagSet");
    if (!set) return call_refuse(c, S3_MALFORMED_XML);
    return (rc = call_read_tags(c, set, &form)) ? rc : replace(c, form, answer_200);
}

int op_delete_tags(struct task *t)
{
    return replace(call_of(t), NULL, answer_204);
}
