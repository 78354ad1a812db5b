/* policy.c: sets and shows a bucket's policy, public access block and ownership controls.  permission.c obeys
 * them. */
#include "products/storage/s3/call.h"

#define BLOCK_ROOT "PublicAccessBlockConfiguration"

/* ---- the policy ---- */

int op_get_policy(struct task *t)
{
    struct call *c = call_of(t);
    const char *text;
    int rc = call_get_setting(c, c->bucket, S3_SETTING_POLICY, &text);
    if (rc) return rc;
    return text ? task_answer(t, 200, "application/json", text, strlen(text))
                : call_refuse(c, S3_NO_SUCH_POLICY);
}

int op_put_policy(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_api_options *o = &t->tasks->options;
    const struct s3_policy_place place = {c->request->bucket, o->owner, o->keys(o->self)};
    const struct s3_rules *rules;
    struct s3_policy *policy;
    char *text = (char *)t->body.bytes;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc) return rc;
    if (s3_policy_parse(text, t->body.len, place, &policy, &c->failure)) return TASK_REFUSED;
    const struct s3_policy_traits traits = s3_policy_traits(policy);
    s3_policy_free(policy);
    if (traits.is_public && rules->block[S3_BLOCK_POLICY])
        return CALL_REFUSE(
            c, S3_ACCESS_DENIED,
            "The policy is public, and the bucket's public access block has BlockPublicPolicy.");
    if (traits.anonymous_writes) call_ignore(c, "anonymous-writes");
    text[t->body.len] = 0; /* decoding may have shortened it */
    return call_put_setting(c, S3_SETTING_POLICY, text, answer_204);
}

int op_delete_policy(struct task *t)
{
    return call_put_setting(call_of(t), S3_SETTING_POLICY, NULL, answer_204);
}

int op_get_policy_status(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_rules *rules;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc) return rc;
    s3_xml_begin(&c->out, "PolicyStatus");
    s3_xml_bool(&c->out, "IsPublic",
                call_bucket_is_plain(c) || s3_rules_effective(rules, rules->acl) ||
                    s3_policy_traits(rules->policy).is_public);
    return call_send_xml(c, "PolicyStatus");
}

/* ---- the public access block ---- */

int op_get_block(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_rules *rules;
    int rc = call_rules(c, c->bucket, &rules);
    if (rc) return rc;
    if (!rules->has_block) return call_refuse(c, S3_NO_SUCH_PUBLIC_ACCESS_BLOCK);
    s3_xml_begin(&c->out, BLOCK_ROOT);
    for (size_t i = 0; i < S3_BLOCKS; i++) s3_xml_bool(&c->out, s3_block_names[i], rules->block[i]);
    return call_send_xml(c, BLOCK_ROOT);
}

int op_put_block(struct task *t)
{
    struct call *c = call_of(t);
    int rc = call_parse(c, BLOCK_ROOT);
    dsdn_text_clear(&c->out);
    for (size_t i = 0; !rc && i < S3_BLOCKS; i++) {
        bool set;
        rc = call_flag(c, c->document, s3_block_names[i], &set);
        if (set) dsdn_text_format(&c->out, "%s ", s3_block_names[i]);
    }
    if (rc) return rc;
    return c->out.failed ? call_no_memory(c)
                         : call_put_setting(c, S3_SETTING_BLOCK, c->out.len ? c->out.bytes : "", answer_200);
}

int op_delete_block(struct task *t)
{
    return call_put_setting(call_of(t), S3_SETTING_BLOCK, NULL, answer_204);
}

/* ---- ownership controls ---- */

int op_get_ownership(struct task *t)
{
    struct call *c = call_of(t);
    const char *ownership;
    int rc = call_get_setting(c, c->bucket, S3_SETTING_OWNERSHIP, &ownership);
    if (rc || !ownership) return rc ? rc : call_refuse(c, S3_NO_SUCH_OWNERSHIP);
    s3_xml_begin(&c->out, "OwnershipControls");
    s3_xml_open(&c->out, "Rule");
    s3_xml_string(&c->out, "ObjectOwnership", ownership);
    s3_xml_close(&c->out, "Rule");
    return call_send_xml(c, "OwnershipControls");
}

int op_put_ownership(struct task *t)
{
    struct call *c = call_of(t);
    const struct s3_rules *rules;
    int rc = call_parse(c, "OwnershipControls");
    if (rc || (rc = call_rules(c, c->bucket, &rules))) return rc;
    const char *ownership = s3_xml_child_text(s3_xml_child(c->document, "Rule"), "ObjectOwnership");
    if (!ownership || !name_listed(OWNERSHIPS, ownership))
        return CALL_REFUSE(c, S3_MALFORMED_XML, "ObjectOwnership must be one of " OWNERSHIPS ".");
    if (rules->acl && !strcmp(ownership, S3_OWNER_ENFORCED)) return call_refuse(c, S3_INVALID_BUCKET_ACL);
    return call_put_setting(c, S3_SETTING_OWNERSHIP, ownership, answer_200);
}

int op_delete_ownership(struct task *t)
{
    return call_put_setting(call_of(t), S3_SETTING_OWNERSHIP, NULL, answer_204);
}
