//! The conflicts between real regions.

use everview_protocol::session::ConflictState;
use everview_protocol::wire::RegionReport;
use leptos::prelude::*;

use crate::component::sentence::sentence;
use crate::model::format::counted;
use crate::model::regions::conflict_text;
use crate::reactive::{When, part};
use crate::store::Store;
use crate::zone::Zone;

const POLL_INTERVAL_MS: u32 = 500;

/// The conflicts of the followed server's region.
#[component]
pub(super) fn ServerConflicts(has_regions: Memo<bool>) -> impl IntoView {
    let store = expect_context::<Store>();
    let zone = Zone::of_page();
    let latest = store.report::<RegionReport>("/conflicts", POLL_INTERVAL_MS, has_regions.into());
    let report = Memo::new(move |_| latest.get());
    let says = move || {
        let RegionReport { region, problem, conflicts, .. } = report.get();
        let apart =
            problem.map(|problem| format!(" The other one's events do not arrive ({problem})."));
        let rest =
            format!(" among the latest events of region {}.{}", region?, apart.unwrap_or_default());
        Some(sentence(vec![(counted(conflicts.len() as u64, "conflict"), true), (rest, false)]))
    };
    let rows =
        move || report.get().conflicts.iter().map(|conflict| row(conflict, zone)).collect_view();
    let none = || {
        view! { <p class="empty">"This server has no second region, so its writes cannot conflict."</p> }
    };
    view! {
        <When is_true=has_regions otherwise=none>
            <p class="answer" role="status">{part(says)}</p>
            <div class="table-scroll" tabindex="0" role="region" aria-label="Conflicts as a table">
                <table class="table" id="conflicts">
                    <thead>
                        <tr>
                            <th scope="col">"what"</th>
                            <th scope="col">"what happened"</th>
                            <th scope="col">"rule"</th>
                            <th scope="col">"when"</th>
                        </tr>
                    </thead>
                    <tbody>{part(rows)}</tbody>
                </table>
            </div>
        </When>
    }
}

fn row(conflict: &ConflictState, zone: Zone) -> AnyView {
    let micros = conflict.versions.last().map_or(0, |last| last.number);
    view! {
        <tr>
            <th scope="row">{format!("{}, {}", conflict.row, conflict.field.as_deref().unwrap_or_default())}</th>
            <td>{conflict_text(conflict)} {conflict.settled.is_some().then_some(" It has been overwritten since.")}</td>
            <td>{conflict.rule.clone()}</td>
            <td>{zone.moment((micros / 1_000).cast_signed())}</td>
        </tr>
    }
    .into_any()
}
