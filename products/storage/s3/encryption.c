/* encryption.c: which encryption a request gets, and a bucket's default. */
#include "products/storage/s3/call.h"

#include <stdio.h>
#include <strings.h>

#define ROOT "ServerSideEncryptionConfiguration"

static const char no_kms[] = "Encryption with a key management service is not implemented.";
static const char is_plain[] = "The bucket is public, so its objects cannot be encrypted.";

/* ---- requests ---- */

/* S3 refuses the header in a read.  Earlier gateways accepted AES256 there, but had no bucket defaults. */
static int check_read(struct call *c, bool aes)
{
    const struct s3_rules *rules;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc || (aes && !rules->has_encryption)) return rc;
    return call_decline(c, S3_INVALID_ARGUMENT, ENCRYPTION_HEADER, "Only a write can ask for encryption.");
}

static int check_method(struct call *c, const char *method)
{
    bool aes = !strcasecmp(method, S3_DEFAULT_ENCRYPTION);
    int rc = c->operation->start == op_get_object ? check_read(c, aes) : DSDN_OK;
    if (rc) return rc;
    if (c->encryption.key.given)
        return call_decline(c, S3_INVALID_ARGUMENT, ENCRYPTION_HEADER,
                            "A customer's key cannot be combined with another encryption method.");
    if (name_listed("aws:*", method)) return call_decline(c, S3_NOT_IMPLEMENTED, ENCRYPTION_HEADER, no_kms);
    if (!aes)
        return call_decline(c, S3_INVALID_ARGUMENT, ENCRYPTION_HEADER,
                            "The only encryption method is AES256.");
    if (call_bucket_is_plain(c)) return call_decline(c, S3_INVALID_REQUEST, ENCRYPTION_HEADER, is_plain);
    c->encryption.confirmed = true;
    return DSDN_OK;
}

int call_check_encryption(struct call *c)
{
    static const char key_id_header[] = ENCRYPTION_HEADER "-aws-kms-key-id";
    bool mentioned = false;
    for (size_t i = 0; i < c->request->field_cnt; i++)
        mentioned |= strstr(c->request->fields[i].name, "-encryption") != NULL;
    if (!mentioned) return DSDN_OK;
    const char *method = s3_header(c->request, ENCRYPTION_HEADER),
               *key_id = s3_header(c->request, key_id_header);
    int rc = call_read_customer_keys(c);
    if (!rc && method && *method) rc = check_method(c, method);
    if (!rc && key_id && *key_id) rc = call_decline(c, S3_INVALID_ARGUMENT, key_id_header, no_kms);
    if (rc || !c->encryption.key.given || !call_bucket_is_plain(c)) return rc;
    c->encryption.key.given = false;
    return call_decline(c, S3_INVALID_REQUEST, CUSTOMER_HEADERS "key", is_plain);
}

int call_take_encryption(struct call *c)
{
    struct call_encryption *e = &c->encryption;
    const struct s3_rules *rules;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc) return rc;
    if (e->key.given && rules->blocks_customer_keys)
        return CALL_REFUSE(c, S3_ACCESS_DENIED, "The bucket's encryption configuration blocks SSE-C.");
    if (e->key.given) s3_wrapping_new(&e->key.wrapping, e->key.bytes);
    e->confirmed |= rules->encrypts && !e->key.given;
    attributes_set(&c->attributes, ATTRIBUTE_ENCRYPTION, e->confirmed ? S3_DEFAULT_ENCRYPTION : NULL);
    attributes_set(&c->attributes, BUCKET_CUSTOMER_KEY, e->key.given ? e->key.wrapping.label : NULL);
    return DSDN_OK;
}

void call_give_encryption(struct call *c, const struct bucket_entry *entry)
{
    if (c->encryption.key.given) {
        call_header(c, CUSTOMER_HEADERS "algorithm", S3_DEFAULT_ENCRYPTION);
        call_header(c, CUSTOMER_HEADERS "key-MD5", s3_header(c->request, CUSTOMER_HEADERS "key-md5"));
    } else if (c->encryption.confirmed ||
               (entry && bucket_entry_attribute(entry, ATTRIBUTE_ENCRYPTION) && !call_bucket_is_plain(c))) {
        call_header(c, ENCRYPTION_HEADER, S3_DEFAULT_ENCRYPTION);
    }
}

/* ---- the configuration ---- */

static void put_nested(struct dsdn_text *out, const char *outer, const char *inner, const char *text)
{
    s3_xml_open(out, outer);
    s3_xml_string(out, inner, text);
    s3_xml_close(out, outer);
}

int op_get_encryption(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_rules *rules;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc) return rc;
    if (!rules->has_encryption) return call_refuse(c, S3_NO_SUCH_ENCRYPTION);
    s3_xml_begin(&c->out, ROOT);
    s3_xml_open(&c->out, "Rule");
    if (rules->encrypts)
        put_nested(&c->out, "ApplyServerSideEncryptionByDefault", "SSEAlgorithm", S3_DEFAULT_ENCRYPTION);
    s3_xml_bool(&c->out, S3_BUCKET_KEY, rules->bucket_key);
    if (rules->blocks_customer_keys)
        put_nested(&c->out, "BlockedEncryptionTypes", "EncryptionType", S3_BLOCKED_ENCRYPTION);
    s3_xml_close(&c->out, "Rule");
    return call_send_xml(c, ROOT);
}

static int check_default(struct call *c, const struct s3_xml *element)
{
    const char *method = s3_xml_child_text(element, "SSEAlgorithm"),
               *key_id = s3_xml_child_text(element, "KMSMasterKeyID");
    if (method && name_listed("aws:*", method)) return CALL_REFUSE(c, S3_NOT_IMPLEMENTED, "%s", no_kms);
    if (!method || strcmp(method, S3_DEFAULT_ENCRYPTION) != 0)
        return CALL_REFUSE(c, S3_MALFORMED_XML, "SSEAlgorithm must be AES256.");
    if (key_id && *key_id) return CALL_REFUSE(c, S3_INVALID_ARGUMENT, "AES256 takes no KMSMasterKeyID.");
    return call_bucket_is_plain(c) ? CALL_REFUSE(c, S3_INVALID_REQUEST, "%s", is_plain) : DSDN_OK;
}

int op_put_encryption(struct task *t)
{
    struct call *c = call_of(t);
    char words[64];
    bool bucket_key;
    int rc = call_parse(c, ROOT);
    if (rc) return rc;
    const struct s3_xml *rule = s3_xml_child(c->document, "Rule"),
                        *by_default = s3_xml_child(rule, "ApplyServerSideEncryptionByDefault");
    const char *blocked = s3_xml_child_text(s3_xml_child(rule, "BlockedEncryptionTypes"), "EncryptionType");
    if (blocked ? !name_listed("NONE " S3_BLOCKED_ENCRYPTION, blocked) : !by_default)
        return call_refuse(c, S3_MALFORMED_XML);
    if ((by_default && check_default(c, by_default)) || call_flag(c, rule, S3_BUCKET_KEY, &bucket_key))
        return TASK_REFUSED;
    (void)snprintf(words, sizeof words, "%s %s %s", by_default ? S3_DEFAULT_ENCRYPTION : "",
                   bucket_key ? S3_BUCKET_KEY : "", blocked ? blocked : "");
    return call_put_setting(c, S3_SETTING_ENCRYPTION, words, answer_200);
}

int op_delete_encryption(struct task *t)
{
    return call_put_setting(call_of(t), S3_SETTING_ENCRYPTION, NULL, answer_204);
}
