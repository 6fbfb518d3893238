//! The controls for what a reader chooses: the measure, the range, and the chips of the filters.

use everview_protocol::board::{BoardFilter, BoardSpan, Kind, Period, Reach, TileSpec};
use leptos::prelude::*;

use super::BoardState;
use super::content::label;
use super::menu::choice;
use crate::component::icon::Icon;
use crate::dom::focus;
use crate::model::board::selector::MeasureSelector;
use crate::model::board::{days_name, period_name, rolling_name};
use crate::model::route::{BoardChoice, RangeChoice};
use crate::model::unit::{capital, words};
use crate::reactive::part;

const ROLLING: [BoardSpan; 3] =
    [BoardSpan::LastHours(24), BoardSpan::LastDays(7), BoardSpan::LastDays(30)];

impl BoardState {
    /// Changes the link, so that the browser's Back undoes the choice.
    fn choose(self, change: impl FnOnce(&mut BoardChoice)) {
        let mut route = self.store().route.get_untracked();
        change(&mut route.board);
        self.store().go(&route);
    }

    fn choose_range(self, range: Option<RangeChoice>) {
        self.choose(|choice| choice.range = range);
    }

    pub(super) fn toggle_filter(self, filter: &BoardFilter) {
        // The figure in the drawer may be about to disappear, and another row to take its place.
        self.select(None);
        self.choose(|choice| choice.toggle_filter(filter));
    }

    /// Returns a filter in words: `region: north`.
    pub(super) fn filter_name(self, filter: &BoardFilter) -> String {
        format!("{}: {}", words(&filter.column), label(&filter.value, self.zone()))
    }
}

/// The measure of a proposed board. The tiles of a saved one have their own.
#[component]
pub(super) fn MeasureChooser(board_state: BoardState) -> impl IntoView {
    let is_proposed = move || {
        board_state.store().boards().all.with(|all| all.as_ref().is_some_and(Vec::is_empty))
    };
    let offered = Memo::new(move |_| {
        board_state.outline.with(|outline| {
            let selector = MeasureSelector::of(outline.as_ref().filter(|_| is_proposed())?)?;
            let options = selector.options();
            let shown = selector.shown(board_state.choice.get().measure.as_ref());
            (1 < options.len()).then_some((options, shown))
        })
    });
    let list = move || {
        let (options, shown) = offered.get()?;
        let (measures, names): (Vec<_>, Vec<_>) = options.into_iter().unzip();
        let choose = move |index: usize| {
            board_state.choose(|choice| choice.measure = measures.get(index).cloned());
        };
        Some(
            view! { <div class="board-measure">{choice("Measure", names, shown, Box::new(choose))}</div> },
        )
    };
    part(list)
}

/// Returns true if a tile shows the chosen period of the calendar. Otherwise that is only the step of the charts.
fn shows_one_period(board_state: BoardState) -> bool {
    let follows = |tile: &TileSpec| {
        tile.names_range()
            || tile.kind == Kind::Columns
            || tile.needs_time() && tile.reach == Reach::Period
    };
    board_state.board.with(|board| board.iter().flat_map(|it| &it.tiles).any(follows))
}

/// The range that the tiles were last read with.
#[derive(Debug, Clone, Copy, PartialEq)]
struct ShownRange {
    period: Period,
    from_ms: i64,
    to_ms: i64,
}

/// The range of the board, unless its events have no times.
#[component]
pub(super) fn RangeChooser(board_state: BoardState) -> impl IntoView {
    let shown = Memo::new(move |_| {
        board_state.contents.with(|it| {
            it.last.range_ms.map(|(from_ms, to_ms)| ShownRange {
                period: it.last.period,
                from_ms,
                to_ms,
            })
        })
    });
    let has_times = Memo::new(move |_| shown.get().is_some());
    let has_periods = Memo::new(move |_| {
        board_state.board.with(|board| {
            board
                .iter()
                .flat_map(|it| &it.tiles)
                .any(|tile| tile.needs_time() || tile.names_range())
        })
    });
    let chosen = Memo::new(move |_| {
        let own = shown
            .get()
            .filter(|_| has_periods.get())
            .map(|it| RangeChoice::Calendar { period: it.period, within_ms: None });
        board_state.choice.get().range.or(own)
    });
    let bounds = move || {
        Some(match chosen.get()? {
            RangeChoice::Calendar { .. } if !shows_one_period(board_state) => return None,
            RangeChoice::Calendar { .. } => stepper(board_state, shown.get()?),
            RangeChoice::Span(BoardSpan::Dates { first, last }) => {
                date_fields(board_state, &[first, last])
            }
            RangeChoice::Span(span) => {
                let shown = shown.get()?;
                let first = board_state.zone().date(shown.from_ms);
                let text = match span {
                    BoardSpan::LastHours(_) => {
                        format!("since {}", period_name(&first, Period::Minute))
                    }
                    _ => days_name(&first, &board_state.zone().date(shown.to_ms - 1)),
                };
                view! { <b>{text}</b> }.into_any()
            }
        })
    };
    let reset = move || {
        board_state.choice.get().range.map(|_| view! { <button type="button" class="link" on:click=move |_| board_state.choose_range(None)>"Reset range"</button> })
    };
    part(move || {
        has_times.get().then(|| view! {
        <div class="board-range" role="group" aria-label="Range">
            {part(move || Some(range_list(board_state, options(board_state, shown.get()?, has_periods.get()), chosen.get())))}
            {part(bounds)}
            <button type="button" class="link" title="Switch between UTC and local time" on:click=move |_| board_state.zone().turn()>
                {Signal::derive(move || format!("{} time", board_state.zone().name()))}
            </button>
            {part(reset)}
        </div>
    })
    })
}

/// Returns the ranges that are offered. Periods of the calendar mean nothing to a board of totals.
fn options(
    board_state: BoardState,
    shown: ShownRange,
    has_periods: bool,
) -> Vec<Option<RangeChoice>> {
    let within_ms = match board_state.choice.get().range {
        Some(RangeChoice::Calendar { within_ms, .. }) => within_ms,
        _ => None,
    };
    let periods = Period::ALL.map(|period| Some(RangeChoice::Calendar { period, within_ms }));
    let mut all = if has_periods { periods.into() } else { vec![None] };
    all.extend(ROLLING.map(|span| Some(RangeChoice::Span(span))));
    let [first, last] = [shown.from_ms, shown.to_ms - 1].map(|time| {
        let date = board_state.zone().date(time);
        format!("{}-{:02}-{:02}", date.year, date.month, date.day)
    });
    all.push(RangeChoice::of_dates(&first, &last));
    all
}

fn range_list(
    board_state: BoardState,
    mut options: Vec<Option<RangeChoice>>,
    chosen: Option<RangeChoice>,
) -> AnyView {
    let name = |range: &Option<RangeChoice>| match range {
        None => "All time".to_owned(),
        Some(RangeChoice::Calendar { period, .. }) if shows_one_period(board_state) => {
            capital(period.name())
        }
        Some(RangeChoice::Calendar { period, .. }) => format!("Charts by {}", period.name()),
        Some(RangeChoice::Span(span)) => {
            capital(rolling_name(span).as_deref().unwrap_or("two dates"))
        }
    };
    // A link may have a range that is not offered, such as 90 days.
    let index = options.iter().position(|it| name(it) == name(&chosen)).unwrap_or_else(|| {
        options.push(chosen);
        options.len() - 1
    });
    let names = options.iter().map(name).collect();
    choice(
        "Period",
        names,
        index,
        Box::new(move |index| board_state.choose_range(options.get(index).cloned().flatten())),
    )
}

fn stepper(board_state: BoardState, shown: ShownRange) -> AnyView {
    let ShownRange { period, from_ms, to_ms } = shown;
    // The link names the middle of the period, which is the same day for readers in most time zones.
    let half = period.length_ms() / 2;
    let go = move |label: &'static str, icon: Icon, time: i64| {
        let step = move |_| {
            board_state.choose_range(Some(RangeChoice::Calendar { period, within_ms: Some(time) }));
        };
        view! { <button type="button" class="icon" aria-label=label title=label on:click=step>{icon.draw()}</button> }
    };
    view! {
        <span class="board-dates">
            {go("Previous period", Icon::Back, from_ms - half)}
            <b>{period_name(&board_state.zone().date(from_ms), period)}</b>
            {go("Next period", Icon::Forward, to_ms + half)}
        </span>
    }
    .into_any()
}

fn date_fields(board_state: BoardState, dates: &[String; 2]) -> AnyView {
    let field = |index: usize, label: &'static str| {
        let mut next = dates.clone();
        let change = move |event| {
            next[index] = event_target_value(&event);
            // A field also reports the years 2, 20 and 202 while 2026 is typed.
            if !next[index].starts_with('0')
                && let Some(range) = RangeChoice::of_dates(&next[0], &next[1])
            {
                board_state.choose_range(Some(range));
            }
        };
        view! { <input type="date" max="9999-12-31" aria-label=label prop:value=dates[index].clone() on:change=change /> }
    };
    view! { <span class="board-dates">{field(0, "First day")}"to"{field(1, "Last day")}</span> }
        .into_any()
}

/// The filters of the board. Pressing one removes it.
#[component]
pub(super) fn FilterChips(board_state: BoardState) -> impl IntoView {
    let chip = move |filter: BoardFilter| {
        let name = capital(&board_state.filter_name(&filter));
        let action = format!("Remove the filter {name}");
        let remove = move |_| {
            board_state.toggle_filter(&filter);
            focus("main");
        };
        view! { <button type="button" class="chip" aria-label=action.clone() title=action on:click=remove><span>{name}</span>{Icon::Close.draw()}</button> }
    };
    part(move || {
        let filters = board_state.choice.get().filters;
        (!filters.is_empty()).then(|| view! {
            <div class="board-filters" role="group" aria-label="Filters">{filters.into_iter().map(chip).collect_view()}</div>
        })
    })
}
