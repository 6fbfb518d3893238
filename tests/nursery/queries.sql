-- The 22 shapes of TPC-H, asked of a wholesale market for plants. A part in braces has two
-- wordings: that of standard SQL, and after the bar that of SQLite.

-- Sums and means of nearly all lots.
SELECT lot_fate, lot_stage, SUM(lot_pots) AS pots, SUM(lot_worth) AS listed,
       SUM(lot_worth * (1 - lot_rebate)) AS net, SUM(lot_worth * (1 - lot_rebate) * (1 + lot_levy)) AS gross,
       AVG(lot_pots) AS usual_pots, AVG(lot_worth) AS usual_worth, AVG(lot_rebate) AS usual_rebate, COUNT(*) AS lots
FROM lots
WHERE lot_dug <= {DATE '2024-12-01' - INTERVAL '80' DAY (3)|date('2024-12-01', '-80 days')}
GROUP BY lot_fate, lot_stage
ORDER BY lot_fate, lot_stage;

-- The cheapest grower of each plant within a climate.
SELECT grower_credit, grower_name, land_name, plant_no, plant_family
FROM plants, growers, beds, lands, climates
WHERE plant_no = bed_plant AND grower_no = bed_grower AND plant_height = 2 AND plant_kind LIKE '%shrub'
  AND grower_land = land_no AND land_climate = climate_no AND climate_name = 'mild'
  AND bed_cost = (SELECT MIN(bed_cost) FROM beds, growers, lands, climates
                  WHERE plant_no = bed_plant AND grower_no = bed_grower AND grower_land = land_no
                    AND land_climate = climate_no AND climate_name = 'mild')
ORDER BY grower_credit DESC, land_name, grower_name, plant_no
LIMIT 20;

-- The most valuable deals that still wait on a day.
SELECT lot_deal, SUM(lot_worth * (1 - lot_rebate)) AS net, deal_day, deal_haste
FROM shops, deals, lots
WHERE shop_trade = 'florist' AND shop_no = deal_shop AND lot_deal = deal_no
  AND deal_day < {DATE |}'2024-03-10' AND lot_dug > {DATE |}'2024-03-10'
GROUP BY lot_deal, deal_day, deal_haste
ORDER BY net DESC, deal_day, lot_deal
LIMIT 5;

-- The deals of a quarter with a late lot.
SELECT deal_haste, COUNT(*) AS late
FROM deals
WHERE deal_day >= {DATE |}'2023-07-01'
  AND deal_day < {DATE '2023-07-01' + INTERVAL '3' MONTH|date('2023-07-01', '+3 months')}
  AND EXISTS (SELECT * FROM lots WHERE lot_deal = deal_no AND lot_promised < lot_arrived)
GROUP BY deal_haste
ORDER BY deal_haste;

-- Trade that stays within a land.
SELECT land_name, SUM(lot_worth * (1 - lot_rebate)) AS net
FROM shops, deals, lots, growers, lands, climates
WHERE shop_no = deal_shop AND lot_deal = deal_no AND lot_grower = grower_no AND shop_land = grower_land
  AND grower_land = land_no AND land_climate = climate_no AND climate_name = 'mild'
  AND deal_day >= {DATE |}'2023-01-01'
  AND deal_day < {DATE '2023-01-01' + INTERVAL '1' YEAR|date('2023-01-01', '+1 year')}
GROUP BY land_name
ORDER BY net DESC, land_name;

-- The cost of small rebates.
SELECT SUM(lot_worth * lot_rebate) AS forgone
FROM lots
WHERE lot_dug >= {DATE |}'2024-01-01'
  AND lot_dug < {DATE '2024-01-01' + INTERVAL '1' YEAR|date('2024-01-01', '+1 year')}
  AND lot_rebate BETWEEN 0.125 - 0.0625 AND 0.125 + 0.0625 AND lot_pots < 14;

-- Trade between two lands, in both directions.
SELECT origin, goal, season, SUM(net) AS net
FROM (SELECT here.land_name AS origin, there.land_name AS goal,
             {EXTRACT(YEAR FROM lot_dug)|CAST(strftime('%Y', lot_dug) AS INTEGER)} AS season,
             lot_worth * (1 - lot_rebate) AS net
      FROM growers, lots, deals, shops, lands here, lands there
      WHERE grower_no = lot_grower AND deal_no = lot_deal AND shop_no = deal_shop
        AND grower_land = here.land_no AND shop_land = there.land_no
        AND ((here.land_name = 'land 0' AND there.land_name = 'land 1')
          OR (here.land_name = 'land 1' AND there.land_name = 'land 0'))
        AND lot_dug BETWEEN {DATE |}'2023-03-01' AND {DATE |}'2024-10-28') AS crossing
GROUP BY origin, goal, season
ORDER BY origin, goal, season;

-- One land's share of a kind of plant within a climate.
SELECT season, SUM(CASE WHEN origin = 'land 2' THEN net ELSE 0 END) / SUM(net) AS part
FROM (SELECT {EXTRACT(YEAR FROM deal_day)|CAST(strftime('%Y', deal_day) AS INTEGER)} AS season,
             lot_worth * (1 - lot_rebate) AS net, here.land_name AS origin
      FROM plants, growers, lots, deals, shops, lands there, lands here, climates
      WHERE plant_no = lot_plant AND grower_no = lot_grower AND lot_deal = deal_no AND deal_shop = shop_no
        AND shop_land = there.land_no AND there.land_climate = climate_no AND climate_name = 'mild'
        AND grower_land = here.land_no AND deal_day BETWEEN {DATE |}'2023-02-01' AND {DATE |}'2024-11-28'
        AND plant_kind = 'hardy shrub') AS sold
GROUP BY season
ORDER BY season;

-- The margin on some plants by land and year.
SELECT origin, season, SUM(margin) AS margin
FROM (SELECT land_name AS origin,
             {EXTRACT(YEAR FROM deal_day)|CAST(strftime('%Y', deal_day) AS INTEGER)} AS season,
             lot_worth * (1 - lot_rebate) - bed_cost * lot_pots AS margin
      FROM plants, growers, lots, beds, deals, lands
      WHERE grower_no = lot_grower AND bed_grower = lot_grower AND bed_plant = lot_plant
        AND plant_no = lot_plant AND deal_no = lot_deal AND grower_land = land_no
        AND plant_name LIKE '%rose%') AS earned
GROUP BY origin, season
ORDER BY origin, season DESC;

-- The shops that sent back most.
SELECT shop_no, shop_name, SUM(lot_worth * (1 - lot_rebate)) AS lost, shop_credit, land_name, shop_postcode
FROM shops, deals, lots, lands
WHERE shop_no = deal_shop AND lot_deal = deal_no AND deal_day >= {DATE |}'2023-10-01'
  AND deal_day < {DATE '2023-10-01' + INTERVAL '3' MONTH|date('2023-10-01', '+3 months')}
  AND lot_fate = 'wilted' AND shop_land = land_no
GROUP BY shop_no, shop_name, shop_credit, shop_postcode, land_name
ORDER BY lost DESC, shop_no
LIMIT 6;

-- The plants that make up much of a land's stock.
SELECT bed_plant, SUM(bed_cost * bed_pots) AS stock
FROM beds, growers, lands
WHERE bed_grower = grower_no AND grower_land = land_no AND land_name = 'land 1'
GROUP BY bed_plant
HAVING SUM(bed_cost * bed_pots) > (SELECT SUM(bed_cost * bed_pots) * 0.03125 FROM beds, growers, lands
                                   WHERE bed_grower = grower_no AND grower_land = land_no AND land_name = 'land 1')
ORDER BY stock DESC, bed_plant;

-- Late lots by carrier and by haste.
SELECT lot_carrier,
       SUM(CASE WHEN deal_haste = 'at once' OR deal_haste = 'soon' THEN 1 ELSE 0 END) AS pressing,
       SUM(CASE WHEN deal_haste <> 'at once' AND deal_haste <> 'soon' THEN 1 ELSE 0 END) AS calm
FROM deals, lots
WHERE deal_no = lot_deal AND lot_carrier IN ('van', 'barge') AND lot_promised < lot_arrived
  AND lot_dug < lot_promised AND lot_arrived >= {DATE |}'2024-01-01'
  AND lot_arrived < {DATE '2024-01-01' + INTERVAL '1' YEAR|date('2024-01-01', '+1 year')}
GROUP BY lot_carrier
ORDER BY lot_carrier;

-- The number of shops with each number of deals.
SELECT made, COUNT(*) AS shops
FROM (SELECT shop_no{| AS buyer}, COUNT(deal_no){| AS made}
      FROM shops LEFT OUTER JOIN deals ON shop_no = deal_shop AND deal_note NOT LIKE '%free%sample%'
      GROUP BY shop_no) AS tally{ (buyer, made)|}
GROUP BY made
ORDER BY shops DESC, made DESC;

-- The share of hardy plants in a month.
SELECT 100.00 * SUM(CASE WHEN plant_kind LIKE 'hardy%' THEN lot_worth * (1 - lot_rebate) ELSE 0 END)
       / SUM(lot_worth * (1 - lot_rebate)) AS hardy
FROM lots, plants
WHERE lot_plant = plant_no AND lot_dug >= {DATE |}'2023-09-01'
  AND lot_dug < {DATE '2023-09-01' + INTERVAL '1' MONTH|date('2023-09-01', '+1 month')};

-- The best grower of a quarter.
WITH takings (seller, taken) AS (
  SELECT lot_grower, SUM(lot_worth * (1 - lot_rebate))
  FROM lots
  WHERE lot_dug >= {DATE |}'2024-04-01'
    AND lot_dug < {DATE '2024-04-01' + INTERVAL '3' MONTH|date('2024-04-01', '+3 months')}
  GROUP BY lot_grower)
SELECT grower_no, grower_name, taken
FROM growers, takings
WHERE grower_no = seller AND taken = (SELECT MAX(taken) FROM takings)
ORDER BY grower_no;

-- The number of trusted growers for each sort of plant.
SELECT plant_family, plant_kind, plant_height, COUNT(DISTINCT bed_grower) AS sellers
FROM beds, plants
WHERE plant_no = bed_plant AND plant_family <> 'heath' AND plant_kind NOT LIKE 'tender herb%'
  AND plant_height IN (1, 2, 5, 8)
  AND bed_grower NOT IN (SELECT grower_no FROM growers WHERE grower_note LIKE '%found%aphids%')
GROUP BY plant_family, plant_kind, plant_height
ORDER BY sellers DESC, plant_family, plant_kind, plant_height;

-- The worth of unusually small lots.
SELECT SUM(lot_worth) / 2.0 AS yearly
FROM lots, plants
WHERE plant_no = lot_plant AND plant_family = 'mint' AND plant_pot = 'clay'
  AND lot_pots < (SELECT 0.5 * AVG(lot_pots) FROM lots WHERE lot_plant = plant_no);

-- The largest deals.
SELECT shop_name, shop_no, deal_no, deal_day, deal_sum, SUM(lot_pots)
FROM shops, deals, lots
WHERE deal_no IN (SELECT lot_deal FROM lots GROUP BY lot_deal HAVING SUM(lot_pots) > 40)
  AND shop_no = deal_shop AND deal_no = lot_deal
GROUP BY shop_name, shop_no, deal_no, deal_day, deal_sum
ORDER BY deal_sum DESC, deal_day, deal_no
LIMIT 10;

-- The worth of three sorts of lots, with the equality of the join in each.
SELECT SUM(lot_worth * (1 - lot_rebate)) AS net
FROM lots, plants
WHERE (plant_no = lot_plant AND plant_family = 'mint' AND plant_pot IN ('clay', 'peat') AND lot_pots >= 1
       AND lot_pots <= 1 + 8 AND plant_height BETWEEN 1 AND 2 AND lot_carrier IN ('van', 'cart') AND lot_stage = 'potted')
   OR (plant_no = lot_plant AND plant_family = 'heath' AND plant_pot IN ('peat', 'jute') AND lot_pots >= 6
       AND lot_pots <= 6 + 8 AND plant_height BETWEEN 1 AND 3 AND lot_carrier IN ('van', 'cart') AND lot_stage = 'potted')
   OR (plant_no = lot_plant AND plant_family = 'daisy' AND plant_pot IN ('jute', 'clay') AND lot_pots >= 11
       AND lot_pots <= 11 + 8 AND plant_height BETWEEN 1 AND 4 AND lot_carrier IN ('van', 'cart') AND lot_stage = 'potted');

-- The growers of a land with too many roses.
SELECT grower_name, grower_note
FROM growers, lands
WHERE grower_no IN (
    SELECT bed_grower FROM beds
    WHERE bed_plant IN (SELECT plant_no FROM plants WHERE plant_name LIKE 'rose%')
      AND bed_pots > (SELECT 0.5 * SUM(lot_pots) FROM lots
                      WHERE lot_plant = bed_plant AND lot_grower = bed_grower AND lot_dug >= {DATE |}'2023-01-01'
                        AND lot_dug < {DATE '2023-01-01' + INTERVAL '1' YEAR|date('2023-01-01', '+1 year')}))
  AND grower_land = land_no AND land_name = 'land 0'
ORDER BY grower_name;

-- The growers who alone were late in a deal with several.
SELECT grower_name, COUNT(*) AS delays
FROM growers, lots own, deals, lands
WHERE grower_no = own.lot_grower AND deal_no = own.lot_deal AND deal_state = 'closed'
  AND own.lot_arrived > own.lot_promised
  AND EXISTS (SELECT * FROM lots other WHERE other.lot_deal = own.lot_deal AND other.lot_grower <> own.lot_grower)
  AND NOT EXISTS (SELECT * FROM lots late WHERE late.lot_deal = own.lot_deal AND late.lot_grower <> own.lot_grower
                    AND late.lot_arrived > late.lot_promised)
  AND grower_land = land_no AND land_name = 'land 2'
GROUP BY grower_name
ORDER BY delays DESC, grower_name
LIMIT 10;

-- Shops with good credit and no deal, by district.
SELECT district, COUNT(*) AS shops, SUM(shop_credit) AS credit
FROM (SELECT {substring(shop_postcode FROM 1 FOR 2)|substr(shop_postcode, 1, 2)} AS district, shop_credit
      FROM shops
      WHERE {substring(shop_postcode FROM 1 FOR 2)|substr(shop_postcode, 1, 2)} IN ('AB', 'CD', 'EF')
        AND shop_credit > (SELECT AVG(shop_credit) FROM shops
                           WHERE shop_credit > 0.00
                             AND {substring(shop_postcode FROM 1 FOR 2)|substr(shop_postcode, 1, 2)} IN ('AB', 'CD', 'EF'))
        AND NOT EXISTS (SELECT * FROM deals WHERE deal_shop = shop_no)) AS idle
GROUP BY district
ORDER BY district;
