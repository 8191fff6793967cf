/* The rights of a container's processes: capabilities, seccomp and rlimits. */
#include "container/plan/plan_impl.h"

#include <linux/capability.h>
#include <strings.h>

#define CAP_BIT(name)  (UINT64_C(1) << CAP_##name)
#define MESOS_CAP_BASE MESOS__CAPABILITY_INFO__CAPABILITY__CHOWN

/* Docker's defaults but MKNOD, which is safe only where a cgroup guards the devices. */
static const uint64_t image_caps = CAP_BIT(CHOWN) | CAP_BIT(DAC_OVERRIDE) | CAP_BIT(FOWNER) |
				   CAP_BIT(FSETID) | CAP_BIT(KILL) | CAP_BIT(SETGID) |
				   CAP_BIT(SETUID) | CAP_BIT(SETPCAP) | CAP_BIT(NET_BIND_SERVICE) |
				   CAP_BIT(NET_RAW) | CAP_BIT(SYS_CHROOT) | CAP_BIT(AUDIT_WRITE) |
				   CAP_BIT(SETFCAP);

const char *plan_capability_name(int number)
{
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(
		&mesos__capability_info__capability__descriptor, MESOS_CAP_BASE + number);

	return value != NULL ? value->name : NULL;
}

uint64_t plan_capability(const char *name)
{
	const char *known;

	if (strncasecmp(name, "CAP_", 4) == 0)
		name += 4;
	for (int number = 0; (known = plan_capability_name(number)) != NULL; number++) {
		if (strcasecmp(name, known) == 0)
			return UINT64_C(1) << number;
	}
	return strcasecmp(name, "ALL") == 0 ? CAPS_ALL : 0;
}

static uint64_t caps_of(const Mesos__CapabilityInfo *info, uint64_t otherwise)
{
	uint64_t bits = 0;

	if (info == NULL)
		return otherwise;
	for (size_t i = 0; i < info->n_capabilities; i++) {
		unsigned number = (unsigned)info->capabilities[i] - MESOS_CAP_BASE;

		bits |= number < 64 ? UINT64_C(1) << number : 0;
	}
	return bits & CAPS_ALL;
}

int plan_need_root(struct planner *p, const char *what)
{
	if (!p->plan->unprivileged && !p->spec->unauthorized_root)
		return 0;
	if (p->plan->isolated)
		return PLAN_REFUSE(p, "%s is allowed only for a task whose user is root", what);
	return PLAN_REFUSE(p, "%s is not allowed: the ACLs do not let this framework act as root",
			   what);
}

int plan_need_privilege(struct planner *p, const char *what)
{
	if (plan_need_root(p, what) != 0)
		return PK_EINVAL;
	if (p->s->o->allow_privileged)
		return 0;
	return PLAN_REFUSE(p, "%s is not allowed: the agent runs without --paddock.allowPrivileged",
			   what);
}

static int plan_capabilities(struct planner *p)
{
	const Mesos__LinuxInfo *asked = p->linux_info;
	const Mesos__CapabilityInfo *effective = asked->effective_capabilities != NULL
							 ? asked->effective_capabilities
							 : asked->capability_info;
	const Mesos__CapabilityInfo *bounding = asked->bounding_capabilities;
	Ct__Confinement *c = p->plan->confinement;
	uint64_t allowed = caps_of(p->s->bounding_caps, CAPS_ALL), usual = CAPS_ALL;

	if ((effective != NULL || bounding != NULL) && !(p->s->isolators & ISOLATE_CAPABILITIES))
		return PLAN_REFUSE(
			p, "Capabilities need linux/capabilities in the agent's --isolation");
	if (p->plan->pull != NULL && !c->privileged)
		usual = image_caps |
			(p->engine || (p->s->isolators & ISOLATE_DEVICES) ? CAP_BIT(MKNOD) : 0);
	usual = caps_of(p->s->effective_caps, usual) & caps_of(bounding, allowed);
	c->effective_caps = caps_of(effective, usual);
	c->bounding_caps = caps_of(bounding, c->effective_caps);
	c->ambient_caps = effective != NULL || p->s->effective_caps != NULL;
	c->limit_caps = c->ambient_caps || c->bounding_caps != CAPS_ALL;

	uint64_t excess = (c->effective_caps & ~c->bounding_caps) | (c->bounding_caps & ~allowed);

	if (excess != 0)
		return PLAN_REFUSE(p, "The capability %s is outside the bounding capabilities",
				   plan_capability_name(__builtin_ctzll(excess)));
	return 0;
}

static int plan_seccomp(struct planner *p)
{
	const Mesos__SeccompInfo *asked = p->linux_info->seccomp;
	const char *name = p->s->o->seccomp_profile;
	bool on = p->s->isolators & ISOLATE_SECCOMP;
	Ct__Confinement *c = p->plan->confinement;

	if (c->privileged)
		return 0;
	if (asked != NULL && asked->unconfined)
		return on || p->plan->pull == NULL ? 0
						   : plan_need_privilege(p, "Unconfined seccomp");
	if (asked != NULL && asked->profile_name != NULL) {
		name = asked->profile_name;
		if (!on || p->engine || p->s->seccomp_dir == NULL || strchr(name, '/') != NULL)
			return PLAN_REFUSE(
				p,
				"The seccomp profile '%s' must be a file in --seccomp_config_dir, "
				"for the mesos containerizer with linux/seccomp",
				name);
	}
	if (name != NULL && !p->engine)
		c->seccomp_file = arena_printf(p->a, "%s/%s", p->s->seccomp_dir, name);
	else
		c->seccomp_builtin = on || p->plan->pull != NULL;
	return 0;
}

int plan_add_rlimit(struct planner *p, Mesos__RLimitInfo__RLimit *limit)
{
	if (limit->type < MESOS__RLIMIT_INFO__RLIMIT__TYPE__RLMT_AS ||
	    limit->type > MESOS__RLIMIT_INFO__RLIMIT__TYPE__RLMT_STACK)
		return PLAN_REFUSE(p, "An rlimit has an unknown type");
	if (limit->has_soft != limit->has_hard || limit->soft > limit->hard)
		return PLAN_REFUSE(
			p, "An rlimit needs a soft value no higher than its hard one, or neither");
	ARENA_ADD(p->a, p->plan->confinement, rlimits, limit);
	return 0;
}

int plan_confinement(struct planner *p)
{
	const Mesos__RLimitInfo *rlimits = p->info->rlimit_info;
	Ct__Confinement *c = p->plan->confinement;
	int rc = 0;

	c->privileged = p->info->docker != NULL && p->info->docker->privileged;
	c->no_new_privileges = (p->s->isolators & ISOLATE_NO_NEW_PRIVILEGES) != 0;
	if (c->privileged)
		rc = plan_need_privilege(p, "A privileged container");
	else if (p->plan->pull != NULL) /* the Engine has a default of its own */
		c->apparmor = p->engine ? p->s->o->apparmor_profile : p->s->apparmor;
	for (size_t i = 0; rlimits != NULL && i < rlimits->n_rlimits && rc == 0; i++)
		rc = plan_add_rlimit(p, rlimits->rlimits[i]);
	if (rc == 0)
		rc = plan_capabilities(p);
	return rc != 0 ? rc : plan_seccomp(p);
}

/*
 * Runs after all that adds capabilities. The user keeps only those that the agent's flags name, and
 * the right to listen on low ports. The others must leave the permitted set too, or a program with
 * file capabilities would get them in spite of no_new_privileges.
 */
int plan_unprivileged(struct planner *p)
{
	Ct__Confinement *c = p->plan->confinement;
	uint64_t granted = CAP_BIT(NET_BIND_SERVICE) | caps_of(p->s->effective_caps, 0) |
			   caps_of(p->s->bounding_caps, 0);
	uint64_t excess = c->ambient_caps ? c->effective_caps & ~granted : 0;

	/* In a user namespace, capabilities and set-user-id files reach only the group's own ids. */
	if (!p->plan->unprivileged || (p->plan->user_namespace && !text_set(p->plan->user)))
		return 0;
	if (excess != 0)
		return plan_need_root(p,
				      arena_printf(p->a, "The capability %s",
						   plan_capability_name(__builtin_ctzll(excess))));
	c->no_new_privileges = true;
	if (c->limit_caps) {
		c->effective_caps &= granted;
		c->bounding_caps &= granted;
	}
	return 0;
}
