//! Whether there is room for one more job within the caps of its tenant and of the cluster.

use super::jobs::JobTable;
use crate::api::Tenant;
use crate::directory::Directory;
use crate::plan::Plan;

/// Why there is none, if so.
pub(in crate::gate) fn excess(
    jobs: &JobTable,
    directory: &Directory,
    tenant: &Tenant,
    plan: &Plan,
) -> Option<String> {
    let own = directory.tenants.get(tenant).map(|policy| (policy, Some(tenant)));
    own.into_iter().chain([(&directory.policy, None)]).find_map(|(policy, tenant)| {
        policy.max_jobs.or(policy.max_vus)?;
        let live = jobs.live().filter(|(_, job)| tenant.is_none_or(|of| job.tenant == *of));
        let live: Vec<u64> = live.filter_map(|(_, job)| job.plan.as_deref().map(vus)).collect();
        let caps = [
            ("jobs", policy.max_jobs, live.len() as u64, 1),
            ("VUs", policy.max_vus, live.iter().sum(), vus(plan)),
        ];
        let who = tenant.map_or("the cluster".to_owned(), |name| format!("tenant {name}"));
        caps.into_iter().find_map(|(what, most, has, more)| {
            let most = most.filter(|most| has + more > u64::from(*most))?;
            let cap = format!("{who} may have {most} {what} at a time");
            Some(format!("{cap}: {has} run or wait, and this plan adds {more}"))
        })
    })
}

fn vus(plan: &Plan) -> u64 {
    plan.workflows.iter().map(|workflow| u64::from(workflow.executor.vus())).sum()
}
